package iceberg

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	icebergo "github.com/apache/iceberg-go"
)

const (
	// mergeWidth is the number of manifests that one merge replaces. They have similar numbers of files, so an entry is
	// rewritten only when its manifest grows by about this factor.
	mergeWidth = 16
	// maxMergedBytes is the size from which a manifest stays as it is. It bounds the memory of a merge.
	maxMergedBytes = 256 << 10
)

func newManifestName() string { return rand.Text() + "-m0.avro" }

// ownManifest matches newManifestName. The manifests of other writers may have fields that a merge would drop.
var ownManifest = regexp.MustCompile(`/[A-Z2-7]{26,}-m0\.avro$`)

// dueForMerge returns mergeWidth manifests with a partitioning, or none.
func dueForMerge(manifests []icebergo.ManifestFile, specID int) []icebergo.ManifestFile {
	levels := map[int][]icebergo.ManifestFile{}
	for _, m := range manifests {
		if m.Length() >= maxMergedBytes || int(m.PartitionSpecID()) != specID || !ownManifest.MatchString(m.FilePath()) {
			continue
		}
		level := 0
		for files := m.AddedDataFiles() + m.ExistingDataFiles(); files >= mergeWidth; files /= mergeWidth {
			level++
		}
		levels[level] = append(levels[level], m)
		if len(levels[level]) == mergeWidth {
			return levels[level]
		}
	}
	return nil
}

// mergeManifests returns the manifests of the parent snapshot after at most one merge.
func (c *commit) mergeManifests(ctx context.Context, manifests []icebergo.ManifestFile) ([]icebergo.ManifestFile, error) {
	t, spec := c.table, c.files.shape.spec
	due := dueForMerge(manifests, spec.ID())
	if due == nil || strings.EqualFold(t.state.Properties["commit.manifest-merge.enabled"], "false") {
		return manifests, nil
	}
	var data bytes.Buffer
	writer, err := icebergo.NewManifestWriter(2, &data, spec, t.state.Schema(), c.snapshotID)
	if err != nil {
		return nil, err
	}
	for _, m := range due {
		if err := c.copyEntries(ctx, writer, m); err != nil {
			return nil, fmt.Errorf("copy %s: %w", m.FilePath(), err)
		}
	}
	if err := writer.Close(); err != nil {
		return nil, err
	}
	merged, err := writer.ToManifestFile(t.locate("metadata", newManifestName()), int64(data.Len()))
	if err != nil {
		return nil, err
	}
	manifests[slices.Index(manifests, due[0])] = merged
	manifests = slices.DeleteFunc(manifests, func(m icebergo.ManifestFile) bool { return slices.Contains(due, m) })
	return manifests, t.storage.put(ctx, t.state, merged.FilePath(), data.Bytes())
}

// copyEntries keeps the snapshot ids and sequence numbers, on which delete files and incremental reads depend. The sink's
// manifests have no deleted entries.
func (c *commit) copyEntries(ctx context.Context, to *icebergo.ManifestWriter, from icebergo.ManifestFile) error {
	data, err := c.table.storage.getMetadata(ctx, c.table.state, from.FilePath())
	if err != nil {
		return err
	}
	reader, err := icebergo.NewManifestReader(from, bytes.NewReader(data))
	if err != nil {
		return err
	}
	defer func() { _ = reader.Close() }() // it reads from memory
	for range from.AddedDataFiles() + from.ExistingDataFiles() {
		entry, err := reader.ReadEntry()
		if err == nil {
			err = to.Existing(entry)
		}
		if err != nil {
			return err
		}
	}
	if _, err := reader.ReadEntry(); !errors.Is(err, io.EOF) {
		return errors.New("the manifest has more entries than the manifest list states")
	}
	return nil
}
