package kafkasink

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/record"
)

// stallAfter is how long an unavailable partition can delay the requests for other partitions.
const stallAfter = time.Second

// producer is a client that sends only while it is flushed.
type producer struct {
	*kgo.Client
	probed  atomic.Bool            // the topic was found
	cluster atomic.Pointer[string] // its id; set before probed
	// flushing is shared while records are buffered, and exclusive while they are sent. A refused batch fails the
	// buffered records behind it, but a record that was buffered only afterward would overtake them.
	flushing sync.RWMutex
	// stalled counts the writes that have taken longer than stallAfter. Meanwhile, flushes take no lock, and the sink repeats
	// any record that has overtaken a refused one.
	stalled    atomic.Int32
	loaded     topicLoaded
	compressor kgo.Compressor // nil without compression
}

// topicLoaded is closed once the client knows the partitions of the topic. Until then, the client holds records aside and
// queues them later, which a flush does not wait for.
type topicLoaded struct {
	done  chan struct{}
	close func()
}

// OnProduceRecordPartitioned implements kgo.HookProduceRecordPartitioned.
func (l topicLoaded) OnProduceRecordPartitioned(*kgo.Record, int32) { l.close() }

func newProducer(options []kgo.Opt, codecs []kgo.CompressionCodec) (*producer, error) {
	compressor, err := kgo.DefaultCompressor(slices.Clone(codecs)...)
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	loaded := topicLoaded{done, sync.OnceFunc(func() { close(done) })}
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.WithHooks(loaded), kgo.ProducerBatchCompression(codecs...))...)
	if err != nil {
		return nil, err
	}
	return &producer{Client: client, loaded: loaded, compressor: compressor}, nil
}

// compressedSize estimates the size of a record batch with only this record.
func (p *producer) compressedSize(r *record.Record) int {
	size := record.SizeAlone(r)
	if p.compressor == nil {
		return size
	}
	contents := slices.Concat(r.Key, r.Value)
	for _, h := range r.Headers {
		contents = append(append(contents, h.Key...), h.Value...)
	}
	compressed, _ := p.compressor.Compress(new(bytes.Buffer), contents)
	return min(size, size-len(contents)+len(compressed))
}

// write is the progress of one request.
type write struct {
	done     <-chan struct{} // closed when all records have a result, which is at the latest when the client closes
	results  []error
	flushing sync.Mutex // held during a flush without producer.flushing
}

// outcome returns the results once done is closed. The write then no longer flushes the records of its successor early.
func (w *write) outcome() []error {
	w.flushing.Lock()
	defer w.flushing.Unlock()
	return w.results
}

// start sends records, together with those of concurrent calls. ctx must not end.
func (p *producer) start(ctx context.Context, records []*sink.Record) *write {
	pending, finished := context.WithCancel(ctx)
	w := &write{done: pending.Done(), results: make([]error, len(records))}
	var left atomic.Int64
	left.Store(int64(len(records)))
	finish := func(i int, err error) {
		w.results[i] = err
		if left.Add(-1) == 0 {
			finished()
		}
	}
	go func() {
		p.flushing.RLock()
		p.buffer(ctx, records, finish)
		p.flushing.RUnlock()
		exclusive, cancel := context.WithTimeout(ctx, stallAfter)
		defer cancel()
		if p.stalled.Load() == 0 {
			p.flushing.Lock()
			_ = p.Flush(exclusive) // flushStalled continues after a timeout
			p.flushing.Unlock()
		}
		w.flushing.Lock()
		defer w.flushing.Unlock()
		if pending.Err() == nil {
			p.flushStalled(pending, exclusive)
		}
	}()
	return w
}

// flushStalled flushes until pending ends. From the end of timely on, the write counts as stalled.
func (p *producer) flushStalled(pending, timely context.Context) {
	stop := context.AfterFunc(timely, func() { p.stalled.Add(1) })
	_ = p.Flush(pending) // it fails only when the records have their results
	if !stop() {
		p.stalled.Add(-1)
	}
}

// buffer queues records in order. If the first one fails before the topic is loaded, the others fail with it.
func (p *producer) buffer(ctx context.Context, records []*sink.Record, finish func(i int, err error)) {
	first := make(chan error, 1)
	p.Produce(ctx, convert(records[0]), func(_ *kgo.Record, err error) {
		first <- err
		finish(0, err)
	})
	var failure error
	select {
	case <-p.loaded.done:
	case failure = <-first:
	}
	for i := 1; i < len(records); i++ {
		if failure != nil {
			finish(i, failure)
			continue
		}
		p.Produce(ctx, convert(records[i]), func(_ *kgo.Record, err error) { finish(i, err) })
	}
}

func convert(r *sink.Record) *kgo.Record {
	out := &kgo.Record{Key: r.Key, Value: r.Value, Partition: r.Partition, Timestamp: time.UnixMilli(r.Timestamp)}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}
