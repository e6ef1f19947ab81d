package coordination

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/coordinator"
	"github.com/wasmill/wasmill/core/peerapi"
)

// Leader epochs detect stored positions that have outlived their records, as after a restore or a power loss.

// epochsVersion is the cluster version from which all brokers check the leader epochs of consumers. An older broker
// would deliver records without raising the stored epoch, and the next check would rewind the consumer.
const epochsVersion = 6

// epochsEnabled reports whether leader epochs may be requested and stored.
func (h *Host) epochsEnabled(ctx context.Context) bool {
	return h.Changes.AgreeIfKnown(ctx, epochsVersion)
}

// validate runs partition.ValidateOffset on the confirmed leader of a partition of a topic or view.
func (h *Host) validate(
	ctx context.Context, name string, number, epoch int32, offset int64,
) (valid peerapi.Validated, err error) {
	t, _, err := h.Catalog.Source(name)
	if err != nil {
		return valid, err
	}
	at, err := t.Place(number)
	if err != nil {
		return valid, err
	}
	m := &peerapi.Validate{Topic: name, Number: number, LeaderEpoch: epoch, Offset: offset}
	if !at.Here() {
		q := remote.Question{Call: peerapi.CallValidate, Message: m, Repeatable: true}
		if _, err := h.Leaders.Ask(ctx, at, q, &valid); !errors.Is(err, remote.ErrHere) {
			return valid, err
		}
	}
	return fetch.ValidateHere(t, m)
}

// resolve is ResolveOffset with the state of the log that the offset refers to. The epoch is read before and after the
// offset: an older epoch would rewind the group, and a newer one would hide a truncation.
func (h *Host) resolve(ctx context.Context, state *coordinator.LogState, spec fetch.OffsetSpec) (int64, error) {
	for {
		before, err := h.validate(ctx, state.Topic, state.Number, 0, 0)
		if err != nil {
			return 0, err
		}
		offset, err := h.Reader.ResolveOffset(ctx, state.Topic, state.Number, spec)
		if err != nil {
			return 0, err
		}
		if after, err := h.validate(ctx, state.Topic, state.Number, 0, 0); err != nil || after == before {
			state.TopicID, state.LeaderEpoch = after.TopicID, after.LeaderEpoch
			return offset, err
		}
	}
}
