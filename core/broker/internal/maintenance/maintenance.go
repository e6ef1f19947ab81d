package maintenance

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Maintenance is what partitions need now and then.
type Maintenance struct {
	Catalog   *catalog.Catalog
	Rolled    <-chan struct{} // has an element when some partition sealed a segment
	Space     *disk.Space
	Journal   *log.Journal // may be nil
	Fresh     *reconcile.Freshness
	Every     time.Duration
	Deadlines *Deadlines
	Readers   *Readers
	Logger    *slog.Logger
	Done      func()          // partitions were maintained: compaction may be due
	Lifetime  context.Context // of the broker
}

// Run runs retention and snapshots, each partition's own when a segment rolled and all of them at an
// interval.
func (m *Maintenance) Run() {
	tick := time.NewTicker(m.Every)
	defer tick.Stop()
	for {
		var all bool
		select {
		case <-m.Lifetime.Done():
			return
		case <-tick.C:
			all = true
		case <-m.Rolled:
		}
		m.Partitions(all)
		if all {
			m.erase()
			m.Deadlines.Check(time.Now())
			m.Readers.Check(time.Now())
		}
		m.Done()
	}
}

// Partitions maintains those that rolled, or all. On a full disk retention goes on, and takes of the space that is
// kept for that.
func (m *Maintenance) Partitions(all bool) {
	m.Space.Make(disk.MaintainRoom, disk.ChangesKept)
	if all {
		defer m.Space.Renew()
		m.Fresh.Confirm(m.Lifetime) // partitions forget what no broker needs any more
	}
	for s := range m.Catalog.States {
		for _, p := range s.Replicas {
			if !all && !p.Rolled() {
				continue
			}
			if err := p.Maintain(time.Now()); err != nil && m.Lifetime.Err() == nil {
				m.Logger.Warn("maintenance failed; retrying", "partition", p.Name(), "error", err)
			}
		}
	}
}

// erase removes the copies of deleted records that files still hold.
func (m *Maintenance) erase() {
	warn := func(err error) {
		if err != nil && m.Lifetime.Err() == nil {
			m.Logger.Warn("deleted records remain on disk; retrying", "error", err)
		}
	}
	if m.Journal != nil {
		m.Journal.Erase()
	}
	if m.Space.Recycler != nil {
		warn(m.Space.Recycler.Expire())
	}
	for s := range m.Catalog.States {
		for _, p := range s.Replicas {
			warn(p.Erase())
		}
	}
}
