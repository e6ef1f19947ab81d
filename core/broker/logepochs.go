package broker

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/peerapi"
)

const (
	// epochsVersion is the cluster version from which all brokers check the leader epochs of consumers. An older broker
	// would deliver records without raising the stored epoch, and the next check would rewind the consumer.
	epochsVersion = 6
	// lookupWait bounds the side requests of a fetch or commit, so that one unavailable partition does not block others.
	lookupWait = 2 * time.Second
)

// agreeIfKnown reports whether a cluster version is agreed. It proposes the version once all brokers know it.
func agreeIfKnown(ctx context.Context, b *Broker, version int) bool {
	image := b.meta.Image()
	if image.AgreedVersion() >= version {
		return true
	}
	for _, member := range image.Brokers() {
		if member.Knows < version {
			return false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	_, err := b.changes.propose(ctx, metadata.AgreeVersion{Version: version})
	return err == nil // the next call retries
}

// logEpochs detects stored positions that have outlived their records, as after a restore or a power loss.
type logEpochs struct{ broker *Broker }

// enabled reports whether leader epochs may be requested and stored.
func (e logEpochs) enabled(ctx context.Context) bool {
	return agreeIfKnown(ctx, e.broker, epochsVersion)
}

// validate runs partition.ValidateOffset on the confirmed leader of a partition of a topic or view.
func (e logEpochs) validate(
	ctx context.Context, name string, number, epoch int32, offset int64,
) (valid peerapi.Validated, err error) {
	t, _, err := e.broker.catalog.source(name)
	if err != nil {
		return valid, err
	}
	at, err := t.place(number)
	if err != nil {
		return valid, err
	}
	m := &peerapi.Validate{Topic: name, Number: number, LeaderEpoch: epoch, Offset: offset}
	if !at.here() {
		q := question{call: peerapi.CallValidate, message: m, repeatable: true}
		if _, err := e.broker.leaders.ask(ctx, at, q, &valid); !errors.Is(err, errHere) {
			return valid, err
		}
	}
	return validateHere(t, m)
}

func (a *answerer) validate(_ context.Context, m *peerapi.Validate, _ []byte) (*peerapi.Validated, error) {
	t, _, err := a.source(m.Topic)
	if err != nil {
		return nil, err
	}
	valid, err := validateHere(t, m)
	return &valid, err
}

func validateHere(t *topicState, m *peerapi.Validate) (valid peerapi.Validated, err error) {
	p, err := replicaToRead(t, m.Number, false)
	if err != nil {
		return valid, err
	}
	// A deposed leader can lack committed records. A sole replica cannot, and stays readable after a write failure.
	if t.places[m.Number].others != nil || p.Failure() == nil {
		if err := p.Confirm(); err != nil {
			return valid, err
		}
	}
	valid.TopicID, valid.LeaderEpoch = uint64(t.id), partition.LeaderEpoch(p)
	valid.Offset, err = partition.ValidateOffset(p, m.LeaderEpoch, m.Offset)
	return valid, err
}

// identify adds the topic id and leader epoch to a partition that has just been read.
func (r *reader) identify(s *source, out *FetchedPartition) {
	if s.err != nil || out.deleted() {
		return
	}
	t, _, err := r.source(s.name)
	if err == nil && int(s.number) < len(t.places) && t.places[s.number].replica == s.replica {
		out.topicID, out.leaderEpoch = uint64(t.id), partition.LeaderEpoch(s.replica)
		return
	}
	if err == nil {
		err = errReplaced(out)
	}
	out.Batches, out.NextOffset, out.Err = nil, s.at, errcode.From(err)
}

func errReplaced(p *FetchedPartition) *errcode.Error {
	return errcode.New(errcode.NotLeaderOrFollower,
		"partition %s/%d was moved or created again during the fetch; retry", p.Topic, p.Partition)
}
