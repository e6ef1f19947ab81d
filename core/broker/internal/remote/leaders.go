package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// Peers carries calls to the other brokers and their calls to this one. *peer.Node implements it.
type Peers interface {
	// Call asks another broker for a service. The payload is the caller's again when it returns. The error is
	// peer.ErrUnreachable if the call was certainly not carried out, peer.ErrUncertain if it may have been, else the
	// *errcode.Error that the handler returned.
	Call(ctx context.Context, to raft.ServerID, service uint8, payload ...[]byte) (answer []byte, err error)
	// Handle says who carries out the calls of a service. The context of a call ends when nobody waits for the answer any
	// more, or when it is sent: until then the answer must not change.
	Handle(service uint8, handler func(ctx context.Context, from raft.ServerID, payload []byte) (answer []byte, err error))
}

const (
	// LeaderWait is how long a request waits for a partition to have a leader that can be reached.
	LeaderWait = 5 * time.Second
	// answerWait is how long it waits for the answer of the leader.
	answerWait = 30 * time.Second
	// firstPause and LastPause are between two attempts to find the leader.
	firstPause, LastPause = 5 * time.Millisecond, 200 * time.Millisecond
)

// LeaderBackoff spaces the attempts to reach a leader.
func LeaderBackoff() backoff.Backoff { return backoff.New(firstPause, LastPause) }

// Leaders asks the brokers that lead partitions. Safe for concurrent use.
type Leaders struct {
	Peers     Peers       // nil: there are no other brokers
	Alone     func() bool // whether this broker is the cluster
	Reachable func(raft.ServerID) bool
	Version   func() uint64   // of the metadata that this broker has
	Lifetime  context.Context // of this broker
	Wait      time.Duration   // LeaderWait, but in tests
}

// ErrHere is for a partition that is led by this broker by now: the caller answers the request itself.
var ErrHere = errors.New("the partition is led by this broker")

// Question is a request to the leader of a partition.
type Question struct {
	Call    peerapi.Call
	Message peerapi.Request
	Batches [][]byte
	// Repeatable says that nothing is done twice if the request is made again when its answer was lost.
	Repeatable bool
	Wait       time.Duration // that the leader may take longer than usual
	// ForClient passes on the context's principal and adds the fuel that the leader uses to the context's meter.
	ForClient bool
	// Guard, unless nil, is checked before each attempt of Ask.
	Guard partition.Guard
}

// Ask sends a request to the broker that leads a partition, and looks for that one for a while. It is made again only if
// it had no effect, or is repeatable. Errors besides ErrHere: the leader's, NOT_LEADER_OR_FOLLOWER when none is found,
// and REQUEST_TIMED_OUT when it is not known what the request did.
func (l *Leaders) Ask(ctx context.Context, at *catalog.Place, q Question, answer peerapi.Message) (batches []byte, err error) {
	if l.Peers == nil {
		return nil, at.Elsewhere()
	}
	until, redirected := time.Now().Add(l.Wait), false
	for retries := LeaderBackoff(); ; {
		if at.Here() {
			return nil, ErrHere
		}
		if q.Guard != nil {
			if err := q.Guard.Check(); err != nil {
				return nil, err
			}
		}
		to := at.Leader().ID
		batches, err := l.CallReachable(ctx, to, q, answer)
		if err == nil {
			at.Others.Learn(to)
			return batches, nil
		}
		if !q.MayRepeat(err) {
			return nil, l.Failure(at, to, q, err)
		}
		if redirected = at.Redirected(to, err) && !redirected; redirected {
			continue // to the one that it names; but two that name each other are not asked in a row for long
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, l.Failure(at, to, q, err)
		}
		retries.Wait(ctx.Done())
	}
}

// HasQuorum reports whether more than half of the brokers with a replica of a partition can be reached, this one included.
func (l *Leaders) HasQuorum(at *catalog.Place) bool {
	there := 0
	for _, id := range at.Assignment.Replicas {
		if l.Reachable(raft.ServerID(id)) {
			there++
		}
	}
	return 2*there > len(at.Assignment.Replicas)
}

// CallReachable is call that does not try a broker which is known not to answer: connecting to one that hangs takes longer than
// electing its successor.
func (l *Leaders) CallReachable(ctx context.Context, to raft.ServerID, q Question, answer peerapi.Message) (batches []byte, err error) {
	if !l.Reachable(to) {
		return nil, fmt.Errorf("call to broker %s: %w", to, peer.ErrUnreachable)
	}
	return l.Call(ctx, to, q, answer)
}

// Call asks one broker, once.
func (l *Leaders) Call(ctx context.Context, to raft.ServerID, q Question, answer peerapi.Message) (batches []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait+q.Wait)
	defer cancel()
	defer context.AfterFunc(l.Lifetime, cancel)()
	header := peerapi.Header{Call: q.Call, Metadata: l.Version()}
	var got []byte
	if q.ForClient && (auth.PrincipalOf(ctx) != "" || auth.MeterOf(ctx) != nil) {
		got, err = l.sendOnBehalf(ctx, to, header, q)
	} else {
		got, err = l.send(ctx, to, peerapi.Encode(header, q.Message), q.Batches)
	}
	if err != nil {
		return nil, err
	}
	return peerapi.DecodeAnswer(got, answer)
}

func (l *Leaders) send(ctx context.Context, to raft.ServerID, head []byte, batches [][]byte) ([]byte, error) {
	got, err := l.Peers.Call(ctx, to, peerapi.Service, append([][]byte{head}, batches...)...)
	if failure, ok := errors.AsType[*errcode.Error](err); ok {
		return nil, peerapi.Restored(failure)
	}
	return got, err
}

func (l *Leaders) sendOnBehalf(ctx context.Context, to raft.ServerID, h peerapi.Header, q Question) ([]byte, error) {
	got, err := l.send(ctx, to, peerapi.EncodeOnBehalf(h, auth.PrincipalOf(ctx), q.Message), q.Batches)
	if err != nil {
		return nil, err
	}
	var charged peerapi.Charged
	if got, err = peerapi.DecodeAnswer(got, &charged); err != nil {
		return nil, err
	}
	auth.MeterOf(ctx).Add(charged.Fuel)
	if charged.Error != nil {
		return nil, charged.Error
	}
	return got, nil
}

// MayRepeat reports whether the request can be made again after an error.
func (q *Question) MayRepeat(err error) bool {
	return errors.Is(err, peer.ErrUnreachable) || errcode.Is(err, errcode.NotLeaderOrFollower) ||
		q.Repeatable && errors.Is(err, peer.ErrUncertain)
}

// Failure is why a request to the leader got no answer.
func (l *Leaders) Failure(at *catalog.Place, to raft.ServerID, q Question, err error) error {
	switch {
	case l.Lifetime.Err() != nil:
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down; retry in a moment: %w", err)
	case errors.Is(err, peer.ErrUncertain) && !q.Repeatable:
		return errcode.New(errcode.RequestTimedOut,
			"partition %s: its leader, broker %s, received the request but did not respond; it may still take effect: %w", at.Name, to, err)
	case q.MayRepeat(err):
		return errcode.New(errcode.NotLeaderOrFollower,
			"partition %s currently has no reachable leader; retry: %w", at.Name, err).With("retry_after_ms", 1000)
	}
	return err
}
