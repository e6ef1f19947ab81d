package groups

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// Types of coordinator.
const (
	groupKey       = 0
	transactionKey = 1
)

func (h *handlers) findCoordinator(
	ctx context.Context, r *wire.Request, q *kmsg.FindCoordinatorRequest,
) (kmsg.Response, error) {
	keys := q.CoordinatorKeys
	if r.Version < 4 {
		keys = []string{q.CoordinatorKey}
	}
	var found []broker.Coordinator
	if q.CoordinatorType == groupKey || q.CoordinatorType == transactionKey {
		found = h.groups.Coordinators(ctx, q.CoordinatorType == transactionKey, keys...)
	} else {
		err := errcode.New(errcode.InvalidRequest, "coordinator type %d is not supported", q.CoordinatorType)
		for range keys {
			found = append(found, broker.Coordinator{Err: err})
		}
	}
	out := kmsg.NewPtrFindCoordinatorResponse()
	for i, c := range found {
		if errors.Is(c.Err, broker.ErrIsolated) {
			return nil, c.Err // only a closed connection makes clients ask another broker
		}
		one := kmsg.FindCoordinatorResponseCoordinator{Key: keys[i], NodeID: c.ID, Host: c.Host, Port: c.Port}
		if c.Err != nil {
			one.NodeID, one.Host, one.Port, one.ErrorCode, one.ErrorMessage = -1, "", -1, findCode(c.Err), message(c.Err)
		}
		out.Coordinators = append(out.Coordinators, one)
		out.NodeID, out.Host, out.Port = one.NodeID, one.Host, one.Port
		out.ErrorCode, out.ErrorMessage = one.ErrorCode, one.ErrorMessage
	}
	return out, nil
}

// findCode reports every temporary error as COORDINATOR_NOT_AVAILABLE. Any other code stops aiokafka's producer.
func findCode(err error) int16 {
	code := Code(err)
	if kerr.IsRetriable(kerr.ErrorForCode(code)) {
		return kerr.CoordinatorNotAvailable.Code
	}
	return code
}
