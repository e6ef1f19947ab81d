package iceberg

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	mathrand "math/rand/v2"
	"net/http"
	"strconv"
	"time"

	icebergo "github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
)

const engineName = "wasmill"

// errOvertaken means that the table no longer has the positions from which a commit's records were read, or the columns
// of its files. An earlier attempt of the same commit may be the cause.
var errOvertaken = errors.New("the table's position or columns have changed")

// commit appends files and moves positions, at most once however often it is attempted. Each attempt checks the positions
// in a version of the table, and the catalog accepts it only on top of that version's snapshot. Every change of a
// position adds a snapshot, so no position can change in between.
type commit struct {
	table    *Table
	stream   string
	files    *files
	from, to map[string]string // the table properties with the positions; "" for none

	snapshotID int64
	manifest   icebergo.ManifestFile // nil until it is written, and without files
	merged     bool                  // an attempt has tried to merge manifests
	uncertain  bool                  // the catalog may have accepted an attempt, or may still do so
}

func (c *commit) attempt(ctx context.Context) error {
	t := c.table
	err := t.load(ctx)
	if catalog.HasStatus(err, http.StatusNotFound) || err == nil && t.state.UUID != c.files.shape.table {
		return errOvertaken
	}
	if err != nil {
		return err
	}
	for name, value := range c.from {
		if t.state.Properties[name] != value {
			return errOvertaken
		}
	}
	if c.files.shape.lostColumn(t.state.Schema()) {
		return errOvertaken
	}
	snapshot, err := c.writeSnapshot(ctx)
	if err != nil {
		return err
	}
	err = t.catalog.Append(ctx, t.state, snapshot, c.to)
	// Even a refusal does not prove that nothing was committed: a proxy may have repeated the request.
	c.uncertain = true
	return err
}

// landed reports whether the table, as last loaded, has the new positions.
func (c *commit) landed() bool {
	for name, value := range c.to {
		if c.table.state.Properties[name] != value {
			return false
		}
	}
	return true
}

func (c *commit) writeSnapshot(ctx context.Context) (s catalog.Snapshot, _ error) {
	state, storage := c.table.state, &c.table.storage
	if c.snapshotID == 0 {
		c.snapshotID = 1 + mathrand.Int64N(math.MaxInt64-1)
	}
	if err := c.writeManifest(ctx); err != nil {
		return s, err
	}
	s = catalog.Snapshot{
		ID: c.snapshotID, Sequence: state.LastSequence + 1, TimestampMS: time.Now().UnixMilli(), SchemaID: state.CurrentSchemaID,
		ManifestList: c.table.locate("metadata", fmt.Sprintf("snap-%d-%s.avro", c.snapshotID, rand.Text())), Summary: c.summary(state.Current()),
	}
	var manifests []icebergo.ManifestFile
	if c.manifest != nil {
		manifests = append(manifests, c.manifest)
	}
	if parent := state.Current(); parent != nil {
		s.Parent, s.TimestampMS = &parent.ID, max(s.TimestampMS, parent.TimestampMS+1)
		earlier, err := storage.getManifestList(ctx, state, parent.ManifestList)
		if err != nil {
			return s, err
		}
		if !c.merged { // a retry must be quick to win a conflict, and must not fail because of an old manifest
			c.merged = true
			if earlier, err = c.mergeManifests(ctx, earlier); err != nil {
				return s, fmt.Errorf("merge manifests: %w", err)
			}
		}
		manifests = append(manifests, earlier...)
	}
	var list bytes.Buffer
	if err := icebergo.WriteManifestList(2, &list, s.ID, s.Parent, &s.Sequence, 0, manifests); err != nil {
		return s, fmt.Errorf("write a manifest list: %w", err)
	}
	return s, storage.put(ctx, state, s.ManifestList, list.Bytes())
}

// writeManifest writes the manifest once. Its entries inherit their sequence number, so every attempt can use it.
func (c *commit) writeManifest(ctx context.Context) error {
	if c.manifest != nil || len(c.files.written) == 0 {
		return nil
	}
	var entries []icebergo.ManifestEntry
	for _, file := range c.files.written {
		entries = append(entries, icebergo.NewManifestEntry(icebergo.EntryStatusADDED, &c.snapshotID, nil, nil, file))
	}
	var data bytes.Buffer
	location, shape := c.table.locate("metadata", newManifestName()), c.files.shape
	manifest, err := icebergo.WriteManifest(location, &data, 2, shape.spec, shape.schema, c.snapshotID, entries)
	if err != nil {
		return fmt.Errorf("write a manifest: %w", err)
	}
	if err = c.table.storage.put(ctx, c.table.state, location, data.Bytes()); err == nil {
		c.manifest = manifest
	}
	return err
}

// summary has the totals that the parent has.
func (c *commit) summary(parent *catalog.Snapshot) map[string]string {
	added := map[string]int64{"data-files": int64(len(c.files.written))}
	for _, file := range c.files.written {
		added["records"] += file.Count()
		added["files-size"] += file.FileSizeBytes()
	}
	summary := map[string]string{"operation": "append", "engine-name": engineName, sourceKey: c.stream}
	for _, name := range []string{"data-files", "records", "files-size", "delete-files", "position-deletes", "equality-deletes"} {
		if added[name] > 0 {
			summary["added-"+name] = strconv.FormatInt(added[name], 10)
		}
		before := "0"
		if parent != nil {
			before = parent.Summary["total-"+name]
		}
		if total, err := strconv.ParseInt(before, 10, 64); err == nil {
			summary["total-"+name] = strconv.FormatInt(total+added[name], 10)
		}
	}
	return summary
}
