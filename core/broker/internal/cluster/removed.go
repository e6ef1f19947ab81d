package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/metadata"
)

// ErrRemoved means that the cluster has removed this broker. What it has is of no use to anybody any more.
var ErrRemoved = errors.New("the cluster has removed this broker")

// membershipLook is how often a broker that hears nothing of the metadata asks the others whether it was removed: then
// nobody sends it any, not even that.
const membershipLook = 2 * time.Second

// Removed implements broker.Broker.Removed.
func (ms *Membership) Removed() <-chan struct{} { return ms.removed }

// leave notes that the cluster has removed this broker.
func (ms *Membership) leave() {
	ms.leaving.Do(func() {
		ms.Logger.Error("the cluster has removed this broker", "broker", string(ms.ID), "cluster", ms.Meta.Image().ClusterID())
		close(ms.removed)
	})
}

// watchMembership finds out that this broker was removed.
func (ms *Membership) watchMembership() {
	for image := ms.Meta.Image(); ; {
		next, err := ms.nextImage(ms.Lifetime, image)
		if errors.Is(err, ErrRemoved) {
			ms.leave()
		}
		if err != nil {
			return
		}
		image = next
	}
}

// isMember reports whether this broker is in the cluster, as of an image. The id alone does not say so: that of a removed
// broker is given to the next one that joins.
func (ms *Membership) isMember(image *metadata.Image) bool {
	member := image.Broker(string(ms.ID))
	return member != nil && member.Incarnation == ms.Identity.Directory
}

// nextImage waits for a change of the metadata. The error is ErrRemoved if there will be none as this broker was removed.
// Others are ErrStale and those of WaitChange.
//
// An image without this broker is no proof: it may be one of before it joined.
func (ms *Membership) nextImage(ctx context.Context, since *metadata.Image) (*metadata.Image, error) {
	for {
		wait, cancel := context.WithTimeout(ctx, membershipLook)
		next, _, err := ms.Meta.WaitChange(wait, since)
		cancel()
		switch {
		case err == nil:
			return next, nil
		case ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded):
			return nil, err
		case ms.witness.Err() != nil:
			return nil, ms.witness.Err()
		case (ms.Meta.Leader() == "" || !ms.isMember(since)) && ms.isRemoved(ctx):
			return nil, ErrRemoved
		}
	}
}

// isRemoved asks the other brokers whether the cluster has removed this one. Without an answer it has not.
func (ms *Membership) isRemoved(ctx context.Context) bool {
	if ms.Node == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, membershipLook)
	defer cancel()
	others := ms.Directory.Others()
	answers := make(chan bool, len(others))
	for _, id := range others {
		go func() {
			answer, err := ms.Node.Call(ctx, id, remote.ServiceRemoved, []byte(ms.Identity.Directory))
			answers <- err == nil && len(answer) == 1
		}()
	}
	for range others {
		if <-answers {
			return true
		}
	}
	return false
}

// answerRemoved says whether the newest metadata lacks the broker that asks, with its data directory.
func (ms *Membership) answerRemoved(ctx context.Context, from raft.ServerID, directory []byte) ([]byte, error) {
	if err := ms.Meta.Refresh(ctx); err != nil {
		return nil, err
	}
	if member := ms.Meta.Image().Broker(string(from)); member == nil || member.Incarnation != string(directory) {
		return []byte{1}, nil
	}
	return nil, nil
}
