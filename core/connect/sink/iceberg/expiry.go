package iceberg

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
)

const (
	// An expiry follows the first commit, and then the commit that reaches one of these limits.
	expireAfterCommits, expireAfter = 16, 10 * time.Minute
	// maxExpired bounds the snapshots of one expiry, during which the sink reads no records.
	maxExpired = 64

	// sourceKey is the entry of a snapshot's summary that has the Runner.Stream of its writer.
	sourceKey = "wasmill.source"
	// deleteOldMetadata makes the catalog delete the metadata files that leave the table's log.
	deleteOldMetadata = "write.metadata.delete-after-commit.enabled"
)

// expiry removes a sink's old snapshots. Positions are table properties, so they need no snapshot. Not safe for
// concurrent use, but several brokers can expire the same table.
type expiry struct {
	table  *Table
	stream string

	commits int // since last
	last    time.Time
	// unswept are the snapshots whose removal was requested, and whose files may still exist.
	unswept      []catalog.Snapshot
	unsweptTable string // UUID
}

// afterCommit expires snapshots if that is due.
func (e *expiry) afterCommit(ctx context.Context) error {
	e.commits++
	if d := e.table.spec; d.KeepSnapshots == 0 && d.SnapshotRetentionMS == 0 || e.commits < expireAfterCommits && time.Since(e.last) < expireAfter {
		return nil
	}
	more, err := e.remove(ctx)
	if !more {
		e.commits, e.last = 0, time.Now()
	}
	return cmp.Or(err, e.sweep(ctx))
}

// remove reports whether the next commit must continue the work. It reads no file between loading and changing the table,
// because the protocol cannot assert that no tag was created in between.
func (e *expiry) remove(ctx context.Context) (more bool, _ error) {
	state, err := e.table.catalog.LoadHistory(ctx)
	if err != nil {
		return false, err
	}
	due := e.due(state, time.Now())
	if len(due) == 0 {
		return false, nil
	}
	more, due = len(due) > maxExpired, due[:min(len(due), maxExpired)]
	properties := map[string]string{}
	if state.Properties[deleteOldMetadata] == "" {
		properties[deleteOldMetadata] = "true"
	}
	if state.UUID != e.unsweptTable {
		e.unswept, e.unsweptTable = nil, state.UUID
	}
	// A request that fails may still take effect. Files that cannot be deleted for long become orphans.
	e.unswept = slices.Concat(e.unswept[max(0, len(e.unswept)-maxExpired):], due)
	err = e.table.catalog.RemoveSnapshots(ctx, state, due, properties)
	if catalog.HasStatus(err, http.StatusConflict) {
		return true, nil
	}
	return more && err == nil, err
}

// due returns the snapshots to remove, the oldest first. They are a prefix of the table's history: a snapshot before a
// gap is no longer an ancestor of main, so other writers take it for rolled back, and delete its live data files.
func (e *expiry) due(t *catalog.Table, now time.Time) []catalog.Snapshot {
	if strings.EqualFold(t.Properties["gc.enabled"], "false") {
		return nil
	}
	// The snapshots of earlier releases do not name their source.
	alone := !hasOtherPosition(t.Properties, e.stream)
	own := func(s catalog.Snapshot) bool {
		source := s.Summary[sourceKey]
		return s.Summary["engine-name"] == engineName && (source == e.stream || source == "" && alone)
	}
	history := slices.SortedFunc(slices.Values(t.Snapshots), bySequence)
	var remaining int64
	for _, s := range history {
		if own(s) {
			remaining++
		}
	}
	keep := max(1, int64(e.table.spec.KeepSnapshots), t.Retention("min-snapshots-to-keep"))
	age, pinned := max(e.table.spec.SnapshotRetentionMS, t.Retention("max-snapshot-age-ms")), t.Pinned()
	for i, s := range history {
		if !own(s) || remaining <= keep || pinned[s.ID] || age > 0 && now.UnixMilli()-s.TimestampMS < age {
			return history[:i]
		}
		remaining--
	}
	return nil
}

func bySequence(a, b catalog.Snapshot) int { return cmp.Compare(a.Sequence, b.Sequence) }
