package coordination

import (
	"context"
	"log/slog"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
)

// Host holds the parts of the broker that groups, queues and transactions share.
type Host struct {
	Meta        *controller.Controller
	IDs         *controller.ProducerIDs
	Catalog     *catalog.Catalog
	Leaders     *remote.Leaders
	Fresh       *reconcile.Freshness
	Changes     *reconcile.Proposer
	Writer      *produce.Writer
	Reader      *fetch.Reader
	Positions   *position.Validator
	Topics      *admin.Topics
	Answers     *admission.Budget        // memory for responses
	StateBudget *statebudget.Budget      // shared by all coordinators
	Internal    map[string]InternalTopic // by name; each kind of coordinator adds its topic
	Logger      *slog.Logger
	Tasks       *sync.WaitGroup // the broker waits for them when it closes
	Lifetime    context.Context // of the broker

	EnforcesAccess bool // the facade refuses requests that no ACL allows
}

// Recoveries implements txn.RecoveryCounter.
func (h *Host) Recoveries() int { return metadata.Lineage{Image: h.Meta.Image()}.Recoveries() }

// logEnds returns what finds the states of a topic's partitions, asking for each topic once. Of one that is not there, there
// are none.
func (h *Host) logEnds() func(ctx context.Context, topic string) []api.PartitionState {
	known := map[string][]api.PartitionState{}
	return func(ctx context.Context, topic string) []api.PartitionState {
		states, asked := known[topic]
		if !asked {
			if t, err := h.Topics.Topic(ctx, topic); err == nil {
				states = t.State
			}
			known[topic] = states
		}
		return states
	}
}

// offsetsAt resolves spec in the given partitions of a topic, or in all if numbers is nil.
// If withEpochs is set, logs has the epoch of each offset.
func (h *Host) offsetsAt(
	ctx context.Context, topic string, numbers []int32, spec fetch.OffsetSpec, withEpochs bool,
) (offsets []groups.Offset, logs []groups.LogState, err error) {
	t, _, err := h.Catalog.Source(topic)
	if h.Fresh.MayKnow(ctx, &err, topic) {
		t, _, err = h.Catalog.Source(topic)
	}
	if err == nil {
		err = catalog.RefuseInternal(topic)
	}
	if err != nil {
		return nil, nil, err
	}
	if numbers == nil {
		for number := range t.Meta.Partitions {
			numbers = append(numbers, number)
		}
	}
	offsets = make([]groups.Offset, len(numbers))
	if withEpochs {
		logs = make([]groups.LogState, len(numbers))
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(request.AppendParallelism)
	for i, number := range numbers {
		offsets[i] = groups.Offset{Partition: groupstate.Partition{Topic: topic, Number: number}}
		g.Go(func() (err error) {
			if logs == nil {
				offsets[i].Offset, err = h.Reader.ResolveOffset(ctx, topic, number, spec)
				return err
			}
			at, err := h.Positions.Resolve(ctx, topic, number, spec)
			offsets[i].Offset = at.Offset
			logs[i] = groups.LogState{Partition: offsets[i].Partition, TopicID: at.TopicID, LeaderEpoch: at.LeaderEpoch}
			return err
		})
	}
	return offsets, logs, g.Wait()
}
