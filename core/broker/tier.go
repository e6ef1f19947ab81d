package broker

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/tiering"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/core/storage/tier"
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
	Encryption string        // server-side: s3, kms or dsse-kms; "" for the bucket's default
	KMSKeyID   string        // "" for the store's default key
	Checksum   string        // of uploads to S3: md5 or crc32c; "" for md5
}

// TierFigures are the totals of tiered storage on one broker.
type TierFigures = tier.Figures

// openTier checks the options. It does not connect, so a store that is down does not keep the broker from starting.
func (a *assembly) openTier() (err error) {
	o := a.opts.Tier
	options := tier.Options{
		CacheBytes: cmp.Or(o.CacheBytes, defaultTierCacheBytes), Pace: maintenance.Throttle(o.UploadRate), Logger: a.logger,
		Marks: func() []tier.Mark { return tiering.MarksOf(a.meta.Image()) },
		Claim: &tier.ClaimOptions{
			FS: a.opts.FS, File: datadir.At(a.opts.DataDir).TierClaim(), Original: func() error { return a.origin.Check() },
			Directory: func() string { return cmp.Or(a.member.Identity.Directory, string(a.id)) },
		},
	}
	if o.Store != "" {
		if options.Objects, err = objectstore.Open(o.Store, o.Endpoint, os.Getenv, cmp.Or(o.Timeout, defaultTierTimeout)); err != nil {
			return fmt.Errorf("the tier store: %w", err)
		}
		if err := cmp.Or(options.Objects.Encrypt(o.Encryption, o.KMSKeyID), options.Objects.SetChecksum(o.Checksum)); err != nil {
			return fmt.Errorf("the tier store: %w", err)
		}
		options.Objects.SpareProcessor()
	}
	a.tier = tier.NewStore(a.ctx, options)
	return nil
}

func (a *assembly) composeTiering() {
	a.topics.HasTierStore = a.tier.Objects != nil
	ownership := &tiering.Ownership{
		Store: a.tier, Image: a.meta.Image,
		Propose: a.changes.Propose, Delay: 2 * a.opts.MaintainEvery, Logger: a.logger,
		Refresh: func(ctx context.Context) error {
			if err := a.fresh.Refresh(ctx); err != nil {
				return err
			}
			return a.fresh.ServeAll(ctx)
		},
	}
	a.tiering = tiering.New(&tiering.Service{
		Ownership: ownership, Catalog: a.catalog, Leads: func() bool { return a.meta.Leader() == a.id },
	})
	a.maintenance.Done = func() {
		a.compaction.Notify()
		a.tiering.Notify()
	}
}
