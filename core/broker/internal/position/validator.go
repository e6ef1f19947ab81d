// Package position detects stored positions that have outlived their records, as after a recovery, a restore or a power
// loss. Consumer groups of both protocols and work queues validate their positions here.
//
// A position has an upper bound on the leader epochs of the records before it. Records that take the offsets of lost
// ones have greater epochs, and keep them through restarts, backups and further recoveries. The log itself therefore
// shows where it diverges from a position, however late that position is validated.
package position

import (
	"context"
	"errors"
	"math"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/metadata"
)

// AnyEpoch is a Position.LeaderEpoch that every record satisfies. It serves to learn the epoch for a new position.
const AnyEpoch = math.MaxInt32

// Position is the next offset that a consumer reads in a partition of a topic or view.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
	// LeaderEpoch is the greatest epoch that a record before Offset can have, or 0 if that is unknown.
	LeaderEpoch int32
}

// Validator compares positions with their logs. It is safe for concurrent use.
type Validator struct {
	Reader *fetch.Reader
	Image  func() *metadata.Image
}

// Validate asks the confirmed leader of a partition where a consumer must resume: at p.Offset, or at the lower offset
// where the log diverges. The result has the leader epoch to store with that offset.
//
// A position without an epoch is compared only with the end of the log. Its
// result has no topic id and no epoch.
func (v *Validator) Validate(ctx context.Context, p Position) (valid peerapi.Validated, err error) {
	if p.LeaderEpoch == 0 {
		end, err := v.Reader.ResolveOffset(ctx, p.Topic, p.Partition, fetch.OffsetSpec{At: fetch.OffsetConfirmedEnd})
		return peerapi.Validated{Offset: min(p.Offset, end)}, err
	}
	t, _, err := v.Reader.Catalog.Source(p.Topic)
	if err != nil {
		return valid, err
	}
	at, err := t.Place(p.Partition)
	if err != nil {
		return valid, err
	}
	m := &peerapi.Validate{Topic: p.Topic, Number: p.Partition, LeaderEpoch: p.LeaderEpoch, Offset: p.Offset}
	if !at.Here() {
		q := remote.Question{Call: peerapi.CallValidate, Message: m, Repeatable: true}
		if _, err := v.Reader.Leaders.Ask(ctx, at, q, &valid); !errors.Is(err, remote.ErrHere) {
			return valid, err
		}
	}
	return fetch.ValidateHere(ctx, t, m)
}

// Resolve is ResolveOffset with the state of the log that the offset refers to. The epoch is read before and after the
// offset: an older epoch would rewind the consumer, and a newer one would hide a truncation.
func (v *Validator) Resolve(
	ctx context.Context, topic string, partition int32, spec fetch.OffsetSpec,
) (peerapi.Validated, error) {
	start := Position{Topic: topic, Partition: partition, LeaderEpoch: AnyEpoch}
	for {
		before, err := v.Validate(ctx, start)
		if err != nil {
			return peerapi.Validated{}, err
		}
		offset, err := v.Reader.ResolveOffset(ctx, topic, partition, spec)
		if err != nil {
			return peerapi.Validated{}, err
		}
		if after, err := v.Validate(ctx, start); err != nil || after == before {
			return peerapi.Validated{LogEpoch: after.LogEpoch, Offset: offset}, err
		}
	}
}
