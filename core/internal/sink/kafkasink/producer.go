package kafkasink

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/internal/sink"
)

// producer is a client that sends only while it is flushed.
type producer struct {
	*kgo.Client
	probed  atomic.Bool            // the topic was found
	cluster atomic.Pointer[string] // its id; set before probed
	// flushing is shared while records are buffered, and exclusive while they are sent. A refused batch fails the
	// buffered records behind it, but a record that was buffered only afterward would overtake them.
	flushing sync.RWMutex
	loaded   topicLoaded
}

// topicLoaded is closed once the client knows the partitions of the topic. Until then, the client holds records aside and
// queues them later, which a flush does not wait for.
type topicLoaded struct {
	done  chan struct{}
	close func()
}

// OnProduceRecordPartitioned implements kgo.HookProduceRecordPartitioned.
func (l topicLoaded) OnProduceRecordPartitioned(*kgo.Record, int32) { l.close() }

func newProducer(options []kgo.Opt) (*producer, error) {
	done := make(chan struct{})
	loaded := topicLoaded{done, sync.OnceFunc(func() { close(done) })}
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.WithHooks(loaded))...)
	if err != nil {
		return nil, err
	}
	return &producer{Client: client, loaded: loaded}, nil
}

// start sends records, together with those of concurrent calls. The results are valid once done is closed, which is at
// the latest when the client closes.
func (p *producer) start(ctx context.Context, records []*sink.Record) (results []error, done <-chan struct{}) {
	results, finished := make([]error, len(records)), make(chan struct{})
	var left atomic.Int64
	left.Store(int64(len(records)))
	finish := func(i int, err error) {
		if results[i] = err; left.Add(-1) == 0 {
			close(finished)
		}
	}
	go func() {
		p.flushing.RLock()
		p.buffer(ctx, records, finish)
		p.flushing.RUnlock()
		p.flushing.Lock()
		defer p.flushing.Unlock()
		_ = p.Flush(ctx) // it fails only with ctx, which does not end
	}()
	return results, finished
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
	out := &kgo.Record{Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(r.Timestamp)}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
	return out
}
