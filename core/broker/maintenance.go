package broker

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
)

// maintenance is what partitions need now and then.
type maintenance struct {
	catalog  *catalog.Catalog
	rolled   <-chan struct{} // has an element when some partition sealed a segment
	space    *disk.Space
	fresh    *reconcile.Freshness
	every    time.Duration
	logger   *slog.Logger
	done     func()          // partitions were maintained: compaction may be due
	lifetime context.Context // of the broker
}

// run runs retention and snapshots, each partition's own when a segment rolled and all of them at an
// interval.
func (m *maintenance) run() {
	tick := time.NewTicker(m.every)
	defer tick.Stop()
	for {
		var all bool
		select {
		case <-m.lifetime.Done():
			return
		case <-tick.C:
			all = true
		case <-m.rolled:
		}
		m.partitions(all)
		m.done()
	}
}

// partitions maintains those that rolled, or all. On a full disk retention goes on, and takes of the space that is
// kept for that.
func (m *maintenance) partitions(all bool) {
	m.space.Make(disk.MaintainRoom, disk.ChangesKept)
	if all {
		defer m.space.Renew()
		m.fresh.Confirm(m.lifetime) // partitions forget what no broker needs any more
	}
	for s := range m.catalog.States {
		for _, p := range s.Replicas {
			if !all && !p.Rolled() {
				continue
			}
			if err := p.Maintain(time.Now()); err != nil && m.lifetime.Err() == nil {
				m.logger.Warn("maintenance failed; retrying", "partition", p.Name(), "error", err)
			}
		}
	}
}
