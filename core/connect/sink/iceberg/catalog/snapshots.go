package catalog

import (
	"context"
	"fmt"
	"strconv"
)

// LoadHistory is Load with all snapshots, instead of only those that a branch or tag names.
func (c *Client) LoadHistory(ctx context.Context) (*Table, error) { return c.load(ctx, "all") }

// RemoveSnapshots removes snapshots and sets properties, unless a branch or tag has moved since t. A conflict is status 409.
func (c *Client) RemoveSnapshots(ctx context.Context, t *Table, snapshots []Snapshot, properties map[string]string) error {
	var requirements, updates []object
	for name, ref := range t.Refs {
		requirements = append(requirements, object{"type": "assert-ref-snapshot-id", "ref": name, "snapshot-id": ref["snapshot-id"]})
	}
	for _, s := range snapshots { // older Java catalogs accept only one id per update
		updates = append(updates, object{"action": "remove-snapshots", "snapshot-ids": []int64{s.ID}})
	}
	if len(properties) > 0 {
		updates = append(updates, object{"action": "set-properties", "updates": properties})
	}
	if err := c.update(ctx, t, requirements, updates); err != nil {
		return fmt.Errorf("remove snapshots: %w", err)
	}
	return nil
}

// SnapshotsByID indexes the snapshots.
func (t *Table) SnapshotsByID() map[int64]*Snapshot {
	byID := make(map[int64]*Snapshot, len(t.Snapshots))
	for i, s := range t.Snapshots {
		byID[s.ID] = &t.Snapshots[i]
	}
	return byID
}

// Pinned returns the ids of the current snapshot, of tagged snapshots, and of the histories of all other branches.
func (t *Table) Pinned() map[int64]bool {
	pinned, byID := map[int64]bool{}, t.SnapshotsByID()
	if t.CurrentSnapshotID != nil {
		pinned[*t.CurrentSnapshotID] = true
	}
	for name, ref := range t.Refs {
		id, _ := strconv.ParseInt(string(ref["snapshot-id"]), 10, 64)
		pinned[id] = true
		if name == mainBranch || string(ref["type"]) == `"tag"` {
			continue
		}
		for s := byID[id]; s != nil && s.Parent != nil; s = byID[*s.Parent] {
			pinned[*s.Parent] = true
			delete(byID, s.ID) // no snapshot is visited twice
		}
	}
	return pinned
}

// Retention returns the main branch's min-snapshots-to-keep or max-snapshot-age-ms, or 0 if the table's owner has not set it.
func (t *Table) Retention(setting string) int64 {
	n, err := strconv.ParseInt(string(t.Refs[mainBranch][setting]), 10, 64)
	if err != nil {
		n, _ = strconv.ParseInt(t.Properties["history.expire."+setting], 10, 64)
	}
	return n
}
