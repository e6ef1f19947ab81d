package maintenance

import (
	"cmp"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// graceIntervals is how many maintenance intervals erasure may take after a deadline: the active segment is sealed, two
// snapshots cover it, and compaction rewrites it.
const graceIntervals = 12

var causes = map[partition.Obstacle]string{
	partition.NoObstacle: api.ErasureBehind, partition.OpenTransaction: api.ErasureTransaction,
	partition.LaggingReader: api.ErasureDerivation, partition.RemoteRecords: api.ErasureTiered,
}

// Deadlines finds the topics whose max.compaction.lag.ms this broker has missed.
type Deadlines struct {
	Catalog *catalog.Catalog
	Every   time.Duration // the maintenance interval
	// Reads reports whether an origin is a derivation whose source is a topic.
	Reads func(topic, origin string) bool
	// Owner returns the derivation that an internal topic belongs to, or "".
	Owner func(topic string) string
	// HidesRows reports whether a tombstone in a table hides a row that compaction cannot remove.
	HidesRows func(topic string) bool
	Logger    *slog.Logger

	late    map[*partition.Partition]int // consecutive checks that found a record past the deadline; only Check uses it
	overdue atomic.Pointer[[]api.OverdueErasure]
}

// Overdue returns the findings of the last Check, which the caller must not modify.
func (d *Deadlines) Overdue() []api.OverdueErasure {
	if found := d.overdue.Load(); found != nil {
		return *found
	}
	return nil
}

// Check is called once per maintenance interval.
func (d *Deadlines) Check(now time.Time) {
	var found []api.OverdueErasure
	late := map[*partition.Partition]int{}
	for t := range d.Catalog.States {
		if t.Config.MaxCompactionLag == 0 {
			continue
		}
		owner := d.Owner(t.Name)
		if owner == "" && !t.Meta.Compacted() { // the setting has no effect
			continue
		}
		if oldest := d.oldest(t, now, late); oldest.Cause != "" {
			oldest.Topic, oldest.Derivation = t.Name, owner
			found = append(found, oldest)
		}
		if d.HidesRows(t.Name) {
			found = append(found, api.OverdueErasure{Topic: t.Name, Cause: api.ErasureConflict})
		}
	}
	slices.SortStableFunc(found, func(a, b api.OverdueErasure) int { return cmp.Compare(a.Topic, b.Topic) })
	d.late = late
	d.overdue.Store(&found)
}

// oldest returns the cause and time of the most overdue replica, and adds the late ones to late. A replica must be late in
// several checks, because a restart or a new deadline finds old records that compaction has had no time for.
func (d *Deadlines) oldest(t *catalog.TopicState, now time.Time, late map[*partition.Partition]int) (oldest api.OverdueErasure) {
	for _, p := range t.Replicas {
		backlog, err := partition.BacklogOf(p, func(origin string) bool { return d.Reads(t.Name, origin) })
		due := backlog.Since.Add(t.Config.MaxCompactionLag)
		if err != nil { // compaction cannot read the record either
			d.Logger.Warn("cannot check the deadline of compaction", "partition", p.Name(), "error", err)
			due = time.Time{}
		} else if backlog.Since.IsZero() || now.Before(due) {
			continue
		}
		late[p] = d.late[p] + 1
		if late[p] <= graceIntervals || now.Sub(due) <= graceIntervals*d.Every || oldest.Cause != "" && oldest.Since.Before(due) {
			continue
		}
		oldest = api.OverdueErasure{Cause: causes[backlog.Obstacle], Since: due.UTC()}
		if !t.Meta.Compacted() { // the derivation deletes each record that it has finished
			oldest.Cause = api.ErasureDerivation
		}
	}
	return oldest
}
