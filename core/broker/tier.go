package broker

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/tiering"
	"github.com/wasmill/wasmill/core/internal/objectstore"
	"github.com/wasmill/wasmill/core/internal/tier"
)

const (
	defaultTierCacheBytes = 128 << 20
	defaultTierTimeout    = 30 * time.Second
)

// TierOptions configure tiered storage. All brokers of a cluster must reach the same objects.
type TierOptions struct {
	// Store is a directory or s3://BUCKET/PREFIX; "" for none. S3 credentials come from the environment.
	Store      string
	Endpoint   string        // of an S3-compatible store; "" for the one in the environment, or AWS
	Timeout    time.Duration // for an operation that makes no progress; 0 for 30 s
	CacheBytes int64         // memory for remote records; 0 for 128 MiB
	UploadRate int64         // bytes per second; 0 for no limit
}

// TierFigures are the totals of tiered storage on one broker.
type TierFigures = tier.Figures

// openTier checks the options. It does not connect, so a store that is down does not keep the broker from starting.
func (a *assembly) openTier() (err error) {
	o := a.opts.Tier
	options := tier.Options{
		CacheBytes: cmp.Or(o.CacheBytes, defaultTierCacheBytes), Pace: maintenance.Throttle(o.UploadRate), Logger: a.logger,
		Mark: func() (string, uint64) { return tiering.MarkOf(a.meta.Image()) },
	}
	if o.Store != "" {
		if options.Objects, err = objectstore.Open(o.Store, o.Endpoint, os.Getenv, cmp.Or(o.Timeout, defaultTierTimeout)); err != nil {
			return fmt.Errorf("the tier store: %w", err)
		}
		options.Objects.SpareProcessor()
	}
	a.tier = tier.NewStore(a.ctx, options)
	return nil
}

func (a *assembly) composeTiering() {
	a.topics.HasTierStore = a.tier.Objects != nil
	a.tiering = tiering.New(&tiering.Service{
		Store: a.tier, Catalog: a.catalog, Image: a.meta.Image, Leads: func() bool { return a.meta.Leader() == a.id },
		Propose: a.changes.Propose, Delay: 2 * a.opts.MaintainEvery, Logger: a.logger,
		Refresh: func(ctx context.Context) error {
			if err := a.fresh.Refresh(ctx); err != nil {
				return err
			}
			return a.fresh.ServeAll(ctx)
		},
	})
	a.maintenance.Done = func() {
		a.compaction.Notify()
		a.tiering.Notify()
	}
}
