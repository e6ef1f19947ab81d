package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/backoff"
	"github.com/wasmill/wasmill/core/peerapi"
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
	// leaderWait is how long a request waits for a partition to have a leader that can be reached.
	leaderWait = 5 * time.Second
	// answerWait is how long it waits for the answer of the leader.
	answerWait = 30 * time.Second
	// firstPause and lastPause are between two attempts to find the leader.
	firstPause, lastPause = 5 * time.Millisecond, 200 * time.Millisecond
)

// leaderBackoff spaces the attempts to reach a leader.
func leaderBackoff() backoff.Backoff { return backoff.New(firstPause, lastPause) }

// leaders asks the brokers that lead partitions. Safe for concurrent use.
type leaders struct {
	peers     Peers       // nil: there are no other brokers
	alone     func() bool // whether this broker is the cluster
	reachable func(raft.ServerID) bool
	version   func() uint64   // of the metadata that this broker has
	lifetime  context.Context // of this broker
	wait      time.Duration   // leaderWait, but in tests
}

// errHere is for a partition that is led by this broker by now: the caller answers the request itself.
var errHere = errors.New("the partition is led by this broker")

// question is a request to the leader of a partition.
type question struct {
	call    peerapi.Call
	message peerapi.Request
	batches [][]byte
	// repeatable says that nothing is done twice if the request is made again when its answer was lost.
	repeatable bool
	wait       time.Duration // that the leader may take longer than usual
}

// ask sends a request to the broker that leads a partition, and looks for that one for a while. It is made again only if
// it had no effect, or is repeatable. Errors besides errHere: the leader's, NOT_LEADER_OR_FOLLOWER when none is found,
// and REQUEST_TIMED_OUT when it is not known what the request did.
func (l *leaders) ask(ctx context.Context, at *catalog.Place, q question, answer peerapi.Message) (batches []byte, err error) {
	if l.peers == nil {
		return nil, at.Elsewhere()
	}
	until, redirected := time.Now().Add(l.wait), false
	for retries := leaderBackoff(); ; {
		if at.Here() {
			return nil, errHere
		}
		to := at.Leader().ID
		batches, err := l.callReachable(ctx, to, q, answer)
		if err == nil {
			at.Others.Learn(to)
			return batches, nil
		}
		if !q.mayRepeat(err) {
			return nil, l.failure(at, to, q, err)
		}
		if redirected = at.Redirected(to, err) && !redirected; redirected {
			continue // to the one that it names; but two that name each other are not asked in a row for long
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, l.failure(at, to, q, err)
		}
		retries.Wait(ctx.Done())
	}
}

// hasQuorum reports whether more than half of the brokers with a replica of a partition can be reached, this one included.
func (l *leaders) hasQuorum(at *catalog.Place) bool {
	there := 0
	for _, id := range at.Assignment.Replicas {
		if l.reachable(raft.ServerID(id)) {
			there++
		}
	}
	return 2*there > len(at.Assignment.Replicas)
}

// callReachable is call that does not try a broker which is known not to answer: connecting to one that hangs takes longer than
// electing its successor.
func (l *leaders) callReachable(ctx context.Context, to raft.ServerID, q question, answer peerapi.Message) (batches []byte, err error) {
	if !l.reachable(to) {
		return nil, fmt.Errorf("call to broker %s: %w", to, peer.ErrUnreachable)
	}
	return l.call(ctx, to, q, answer)
}

// call asks one broker, once.
func (l *leaders) call(ctx context.Context, to raft.ServerID, q question, answer peerapi.Message) (batches []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait+q.wait)
	defer cancel()
	defer context.AfterFunc(l.lifetime, cancel)()
	head := peerapi.Encode(peerapi.Header{Call: q.call, Metadata: l.version()}, q.message)
	got, err := l.peers.Call(ctx, to, peerapi.Service, append([][]byte{head}, q.batches...)...)
	var failure *errcode.Error
	if errors.As(err, &failure) {
		return nil, peerapi.Restored(failure)
	}
	if err != nil {
		return nil, err
	}
	return peerapi.DecodeAnswer(got, answer)
}

// mayRepeat reports whether the request can be made again after an error.
func (q *question) mayRepeat(err error) bool {
	return errors.Is(err, peer.ErrUnreachable) || errcode.Is(err, errcode.NotLeaderOrFollower) ||
		q.repeatable && errors.Is(err, peer.ErrUncertain)
}

// failure is why a request to the leader got no answer.
func (l *leaders) failure(at *catalog.Place, to raft.ServerID, q question, err error) error {
	switch {
	case l.lifetime.Err() != nil:
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down; retry in a moment: %w", err)
	case errors.Is(err, peer.ErrUncertain) && !q.repeatable:
		return errcode.New(errcode.RequestTimedOut,
			"partition %s: broker %s, which leads it, has got the request and not answered; it may still take effect: %w", at.Name, to, err)
	case q.mayRepeat(err):
		return errcode.New(errcode.NotLeaderOrFollower,
			"partition %s has no leader that can be reached just now; retry: %w", at.Name, err).With("retry_after_ms", 1000)
	}
	return err
}
