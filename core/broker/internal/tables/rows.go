package tables

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/lookup"
)

const (
	// maxLoadedBytes is the largest log that the read of a row loads into a copy. It allows for a few active segments, which
	// are not compacted.
	maxLoadedBytes = 256 << 20
	// maxAttempts bounds the reads of a row that is replaced and compacted each time.
	maxAttempts = 4
)

// Row is the latest record of a key. It owns its bytes.
type Row struct {
	Partition int32
	Offset    int64
	Record    record.Record
}

// Rows reads rows by key. A copy tells only where a row is. The record comes from an ordinary fetch, so a view treats it as
// it does for every other reader.
type Rows struct {
	Copies    *lookup.Manager
	Positions *position.Validator
	Describe  func(ctx context.Context, topic string) (*api.Topic, error)
}

// Read returns the row of a key in a compacted topic, or in a view of one.
func (r *Rows) Read(ctx context.Context, name string, key []byte) (*Row, error) {
	topic, err := r.table(ctx, name)
	if err != nil {
		return nil, err
	}
	var missing *lookup.Location
	for range maxAttempts {
		at, found, err := r.Copies.Locate(ctx, topic, key)
		if err != nil {
			return nil, err
		}
		if !found || missing != nil && *missing == at { // without a successor, the record was purged or has expired
			return nil, noRow(name)
		}
		if at.Hidden && isOrWasTable(r.Copies.Image(), topic) {
			return nil, noRow(name)
		}
		var shown *Row
		if name != topic.Name { // first, so that the stored record proves that the view has seen it
			if shown, err = r.fetch(ctx, name, topic, at); err != nil {
				return nil, err
			}
		}
		stored, err := r.fetch(ctx, topic.Name, topic, at)
		switch {
		case err != nil:
			return nil, err
		case stored == nil:
			missing = &at
		case name != topic.Name && (shown == nil || shown.Record.Value == nil || !sameKey(shown, stored)):
			return nil, noRow(name)
		case at.Hidden:
			return nil, notDeleted(name, at)
		case name == topic.Name:
			return stored, nil
		default:
			return shown, nil
		}
	}
	return nil, errcode.New(errcode.TableUnavailable, "the row of %q was replaced during each attempt to read it; retry", name)
}

// sameKey is false if a view has changed the key. Its row would show which stored key is behind a masked one.
func sameKey(shown, stored *Row) bool {
	return shown.Record.Key != nil && bytes.Equal(shown.Record.Key, stored.Record.Key)
}

// noRow is the same for a missing row and a hidden one.
func noRow(name string) error {
	return errcode.New(errcode.UnknownRow, "%q has no row with this key", name)
}

// notDeleted is the error for a row that its tombstone only hides. "No row" would confirm an erasure that does not happen.
func notDeleted(name string, at lookup.Location) error {
	return errcode.New(errcode.InvalidRequest, "the tombstone of this key does not delete its row in %q, partition %d, offset %d, "+
		"because it has another partition or spelling; write a tombstone with that record's exact key to that partition",
		name, at.Partition, at.Offset)
}

// isOrWasTable reports whether stages have read a topic by key. A hidden row is then missing, as it is for them.
func isOrWasTable(image *metadata.Image, topic *metadata.Topic) bool {
	return isTable(image, topic) || slices.Contains(image.FormerTables(), topic.ID)
}

func isTable(image *metadata.Image, topic *metadata.Topic) bool {
	return slices.ContainsFunc(metadata.Tables{Image: image}.List(), func(t metadata.Table) bool { return t.Topic.ID == topic.ID })
}

// table returns the topic that a name reads from, if its rows can be read.
func (r *Rows) table(ctx context.Context, name string) (*metadata.Topic, error) {
	// With older metadata, the read could miss a write to an added partition.
	if err := r.Copies.Refresh(ctx); err != nil {
		return nil, err
	}
	image := r.Copies.Image()
	topic, view := image.Topic(name), image.View(name)
	if view != nil {
		topic = image.Topic(view.Topic)
	}
	switch {
	case topic == nil:
		return nil, errcode.New(errcode.UnknownTopicOrPartition, "there is no topic or view %q", name)
	case strings.HasPrefix(topic.Name, "__"):
		return nil, errcode.New(errcode.InvalidRequest, "%q is internal and has no rows; fetch its records instead", name)
	case !topic.Compacted():
		return nil, errcode.New(errcode.InvalidRequest,
			"%q is not compacted, so it has no rows; set cleanup.policy=compact on the topic, or search for the key", name)
	}
	if view != nil {
		if err := r.checkKeys(ctx, image, view); err != nil {
			return nil, err
		}
	}
	return topic, r.checkSize(ctx, image, name, topic)
}

// checkKeys refuses a view in which a built-in plugin changes keys. What other modules do is known only when they run.
func (r *Rows) checkKeys(ctx context.Context, image *metadata.Image, view *metadata.View) error {
	for _, s := range view.Stages {
		traits, err := r.Positions.Reader.Loader.Describe(ctx, image, s)
		if err != nil {
			return errcode.New(errcode.ModuleUnavailable, "view %q: %w", view.Name, err)
		}
		if traits.ChangesKeys && !traits.Is(builtin.Unknown) {
			return errcode.New(errcode.InvalidRequest, "view %q changes keys, so its rows cannot be read by key; "+
				"search the view, or derive a compacted topic with its stages", view.Name)
		}
	}
	return nil
}

// checkSize refuses to load a large topic that no stage uses as a table.
func (r *Rows) checkSize(ctx context.Context, image *metadata.Image, name string, topic *metadata.Topic) error {
	if r.Copies.HasCopy(topic.Name) || isTable(image, topic) {
		return nil
	}
	described, err := r.Describe(ctx, topic.Name)
	if err == nil && described.SizeBytes > maxLoadedBytes {
		return errcode.New(errcode.InvalidRequest, "the log of %q exceeds %d MiB, so a read does not load it; "+
			"name the topic as a table of a stage, so that every broker keeps a copy", name, maxLoadedBytes>>20)
	}
	return err
}

// fetch returns the record that a topic or view has at a location, or nil.
func (r *Rows) fetch(ctx context.Context, name string, topic *metadata.Topic, at lookup.Location) (*Row, error) {
	reader := r.Positions.Reader
	req := fetch.FetchRequest{Partitions: []fetch.FetchPartition{{Topic: name, Partition: at.Partition, Offset: at.Offset, MaxBytes: 1}}}
	resp, err := reader.FetchUncounted(ctx, fetch.WithEpochs(req))
	if err != nil {
		return nil, err
	}
	defer resp.Release()
	p := &resp.Partitions[0]
	got, err := fetched(topic, p, at.Offset)
	if p.Provisional || got.PastEnd || err == nil && got.End <= at.Offset {
		return nil, errcode.New(errcode.NotLeaderOrFollower, "partition %s/%d is changing its leader; retry", name, at.Partition)
	}
	if err != nil {
		return nil, err
	}
	for batch, err := range record.All(got.Batches) {
		if err != nil {
			return nil, err
		}
		if !batch.IsControl() && batch.BaseOffset() <= at.Offset && at.Offset < batch.NextOffset() {
			return r.extract(ctx, batch, at)
		}
	}
	return nil, nil
}

// extract copies a record out of its batch. It returns nil if the batch has a gap there.
func (r *Rows) extract(ctx context.Context, batch record.Batch, at lookup.Location) (*Row, error) {
	var u record.Unpacker
	if err := u.Decode(ctx, r.Copies.Unpack, batch); err != nil {
		return nil, err
	}
	defer u.Release()
	i := slices.IndexFunc(u.Records, func(rec record.Record) bool { return batch.BaseOffset()+int64(rec.OffsetDelta) == at.Offset })
	if i < 0 {
		return nil, nil
	}
	rec := u.Records[i]
	rec.Key, rec.Value, rec.Headers = bytes.Clone(rec.Key), bytes.Clone(rec.Value), slices.Clone(rec.Headers)
	for n, h := range rec.Headers {
		rec.Headers[n] = record.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
	}
	return &Row{Partition: at.Partition, Offset: at.Offset, Record: rec}, nil
}
