package fetch

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// maxScanBytes bounds what one fetch reads through a pipeline that lets little pass; the answer says
// how far it came.
const maxScanBytes = 8 << 20

// cursor is the position of a fetch in one partition, with what its records pass through.
type cursor struct {
	asked   FetchPartition
	topic   *catalog.TopicState // nil if there is none
	local   replicaSource
	through *transform.Pipeline // a view's, or the request's own; nil for none
	deletes bool                // see transform.Read.Tombstones
	guests  *catalog.Guests     // memory for it, or for a search
	at      int64               // scanned to: moves past records that a pipeline leaves out
	until   time.Time           // when the current pass starts no further batch
	err     error               // why there is nothing to read; then the fields above may be unset
}

// source returns where the cursor's records are stored.
func (c *cursor) source() Source { return &c.local }

// replica returns the local replica, or nil if none was found.
func (c *cursor) replica() *partition.Partition { return c.local.Partition }

// openCursor finds a partition and holds its pipeline until closeCursors.
func (r *Reader) openCursor(ctx context.Context, fp FetchPartition, followers bool) cursor {
	c := cursor{asked: fp, at: fp.Offset}
	for {
		t, v, err := r.Source(fp.Topic)
		c.topic = t
		if err == nil && v != nil && !v.Permit.Admits() { // it may show less by now
			if err = v.Permit.Wait(ctx); err == nil {
				continue
			}
		}
		if err == nil {
			c.local.Partition, err = catalog.ReplicaToRead(t, fp.Partition, followers)
		}
		switch {
		case err != nil:
		case len(fp.Stages) > 0 && v != nil:
			err = errcode.New(errcode.InvalidRequest, "fetch %q: a view has its own pipeline; name its topic to run another", fp.Topic)
		case len(fp.Stages) > 0:
			c.guests = r.OwnPipelines
			c.through, err = r.adHoc(ctx, t.Name, fp)
		case v != nil && v.Read.Err() != nil:
			err = v.Read.Err()
		case v != nil && v.Read.Acquire():
			c.through, c.guests = v.Read, r.Guests.Of(&v.Guests)
			c.deletes = v.Meta.HiddenRows == metadata.HiddenRowsTombstone
		case v != nil && r.Lifetime.Err() == nil:
			// The view's pipeline was closed between the look at the table and Acquire, because the view was
			// replaced or deleted: the table says so already, as pipelines are closed after it is published.
			continue
		case v != nil:
			err = errcode.New(errcode.ShuttingDown, "fetch %q: the broker is shutting down; retry in a moment", fp.Topic)
		}
		if err == nil {
			err = c.through.Busy()
		}
		c.err = err
		return c
	}
}

// inForce reports whether the view that a cursor was opened with is still the one to read through.
func (r *Reader) inForce(c *cursor) bool {
	_, v, _ := r.Source(c.asked.Topic)
	return v != nil && v.Read == c.through && v.Permit.Check() == nil
}

// adHoc compiles a pipeline for one request. The engine keeps compiled modules, so that this costs instances
// and not compilations.
func (r *Reader) adHoc(ctx context.Context, topicName string, fp FetchPartition) (*transform.Pipeline, error) {
	spec := transform.Spec{
		Name: "fetch from " + topicName, Place: abi.PlaceView, Topic: topicName, Stages: shape.StoredStages(fp.Stages),
		AdHoc: true,
	}
	for i := range spec.Stages {
		spec.Stages[i].OnError = cmp.Or(spec.Stages[i].OnError, abi.OnErrorPause)
	}
	if err := r.Loader.ProvideSecret(ctx, spec.Stages); err != nil {
		return nil, err
	}
	return r.Loader.Try(ctx, spec)
}

// closeCursors releases the pipelines. It is idempotent.
func closeCursors(cursors []cursor) {
	for i := range cursors {
		cursors[i].through.Release()
		cursors[i].through = nil
	}
}

// scan reads up to limit bytes, but at least one batch, into buf. It does not move the cursor.
func (c *cursor) scan(ctx context.Context, buf *[]byte, limit int) (f partition.Fetched, err error) {
	if c.through == nil {
		f, err = c.source().Read(ctx, (*buf)[:0], c.at, limit)
	} else {
		f, err = c.readThrough(ctx, (*buf)[:0], limit)
		if len(c.asked.Stages) == 0 {
			err = hideStorage(err, c.asked.Topic, c.asked.Partition)
		}
	}
	if err == nil && f.Batches != nil {
		*buf = f.Batches
	}
	return f, err
}

// hideStorage removes the names of the topic, its files and the tier store from an error for the reader of a view.
func hideStorage(err error, view string, number int32) error {
	if !errcode.Is(err, errcode.TierUnavailable) && !errcode.Is(err, errcode.CorruptMessage) {
		return err
	}
	return errcode.From(err).Reword("the stored records of view %s/%d cannot be read; retry, or read its topic to see the cause", view, number)
}

// readThrough reads through a pipeline. Offsets stay the source's; Next is how far it scanned.
func (c *cursor) readThrough(ctx context.Context, dst []byte, limit int) (partition.Fetched, error) {
	raw := buffers.Get().(*[]byte)
	defer keepBuffer(raw)
	read := transform.Read{
		Pipeline: c.through, Name: c.asked.Topic, Partition: c.asked.Partition, Source: c.source().Name(), Limit: limit,
		Until: c.until, AdHoc: len(c.asked.Stages) > 0, Tombstones: c.deletes,
	}
	out := partition.Fetched{Batches: dst, Next: c.at}
	for scanned := 0; scanned == 0 || scanned < maxScanBytes && !read.Expired(); {
		f, err := c.source().Read(ctx, (*raw)[:0], out.Next, min(limit, maxScanBytes))
		out.Bounds = f.Bounds
		if err != nil {
			return out, err
		}
		if len(f.Batches) == 0 {
			out.Next, out.Pending = f.Next, f.Pending
			return out, nil
		}
		*raw = f.Batches
		scanned += len(f.Batches)
		out.Batches, out.Next, err = read.Through(ctx, c.guests.Unpack, out.Batches, f.Batches, out.Next)
		if len(out.Batches) > len(dst) {
			if &out.Batches[0] == &f.Batches[0] { // the answer takes this buffer, and the pool gets the answer's
				*raw = dst
			}
			return out, nil // what fails behind them is the next fetch's, which begins there
		}
		if transform.IsViewStop(errcode.From(err)) && out.Next > c.at { // a reader gets this error only at the record itself
			return out, nil
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}
