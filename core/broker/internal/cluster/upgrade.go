package cluster

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
)

// floorWarnEvery is the interval of the warnings of a broker that waits for the floor.
const floorWarnEvery = 10 * time.Second

// Upgrader raises the format version as soon as all brokers accept a higher one.
type Upgrader struct{ Cluster *Service }

// Raise registers the version that this broker accepts, and then tries once to raise the cluster's.
func (u Upgrader) Raise(ctx context.Context) error {
	svc := u.Cluster
	if svc.Meta.Image().Upgraded() {
		return nil
	}
	if err := svc.Meta.Refresh(ctx); err != nil {
		return err
	}
	if b := svc.Meta.Image().Broker(string(svc.ID)); b != nil && b.Knows != svc.Meta.Format().Limit() {
		if err := svc.register(ctx, true); err != nil {
			return err
		}
	}
	return svc.Meta.Format().Raise(ctx)
}

// AwaitFloor repeats Raise until this broker may serve, or ctx ends.
func (u Upgrader) AwaitFloor(ctx context.Context) {
	warnAt := time.Now().Add(membershipLook)
	for retries := remote.LeaderBackoff(); ctx.Err() == nil; retries.Wait(ctx.Done()) {
		err := u.Raise(ctx)
		if u.Cluster.Meta.Format().CheckFloor() == nil {
			return
		}
		if ctx.Err() == nil && time.Now().After(warnAt) {
			warnAt = time.Now().Add(floorWarnEvery)
			u.Cluster.Logger.Warn("cannot serve before the format version is raised; retrying", "error", err)
		}
	}
}

// Run repeats Raise after each change of the metadata, such as the removal of an older broker, until the upgrade is complete.
func (u Upgrader) Run(ctx context.Context) {
	meta := u.Cluster.Meta
	for retries := remote.LeaderBackoff(); ctx.Err() == nil; {
		image := meta.Image()
		if image.Upgraded() {
			return
		}
		if u.Raise(ctx) != nil {
			retries.Wait(ctx.Done())
		} else {
			_, _ = meta.WaitVersion(ctx, image.Version()) // the loop ends with ctx
		}
	}
}
