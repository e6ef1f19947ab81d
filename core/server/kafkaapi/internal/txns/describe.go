package txns

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// stateNames are Kafka's names of the states.
var stateNames = map[string]string{
	"empty": "Empty", "ongoing": "Ongoing", "prepare_commit": "PrepareCommit", "prepare_abort": "PrepareAbort",
	"complete_commit": "CompleteCommit", "complete_abort": "CompleteAbort",
}

// knownStates are the valid filters, including Kafka's states that never occur here.
var knownStates = append(slices.Collect(maps.Values(stateNames)), "Dead", "PrepareEpochFence")

func (h *handlers) describe(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeTransactionsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	seen := map[string]bool{} // repeating a large transaction would multiply the response
	for _, id := range q.TransactionalIDs {
		if seen[id] {
			continue
		}
		seen[id] = true
		state := kmsg.DescribeTransactionsResponseTransactionState{
			TransactionalID: id, ProducerID: -1, ProducerEpoch: -1, StartTimestamp: -1,
		}
		s, err := h.service.Describe(ctx, id)
		if err == nil {
			err = fill(&state, s)
		}
		state.ErrorCode = wire.CoordinatorCodes.Of(err)
		resp.TransactionStates = append(resp.TransactionStates, state)
	}
	return resp, nil
}

func fill(state *kmsg.DescribeTransactionsResponseTransactionState, s *api.TransactionState) error {
	t, err := record.ParseTransaction(s.Transaction)
	state.ProducerID, state.ProducerEpoch = t.ProducerID, t.Epoch
	state.State, state.TimeoutMillis = stateNames[s.State], int32(s.TimeoutMS)
	if !s.OpenSince.IsZero() {
		state.StartTimestamp = s.OpenSince.UnixMilli()
	}
	slices.SortFunc(s.Partitions, func(a, b api.TransactionPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for i, p := range s.Partitions {
		if i == 0 || p.Topic != s.Partitions[i-1].Topic {
			state.Topics = append(state.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: p.Topic})
		}
		topic := &state.Topics[len(state.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	return err
}

func (h *handlers) list(ctx context.Context, _ *wire.Request, q *kmsg.ListTransactionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrListTransactionsResponse()
	states := map[string]bool{}
	for _, name := range q.StateFilters {
		if states[name] = true; !slices.Contains(knownStates, name) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	slices.Sort(q.ProducerIDFilters)
	all, err := h.service.Coordinated(ctx)
	resp.ErrorCode = wire.CoordinatorCodes.Of(err)
	for _, s := range all {
		t, err := record.ParseTransaction(s.Transaction)
		if err != nil {
			return nil, err
		}
		_, wanted := slices.BinarySearch(q.ProducerIDFilters, t.ProducerID)
		switch {
		case len(states) > 0 && !states[stateNames[s.State]], len(q.ProducerIDFilters) > 0 && !wanted:
		case q.DurationFilterMillis >= 0 &&
			(s.OpenSince.IsZero() || time.Since(s.OpenSince).Milliseconds() < q.DurationFilterMillis):
		default:
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: s.ID, ProducerID: t.ProducerID, TransactionState: stateNames[s.State],
			})
		}
	}
	return resp, nil
}
