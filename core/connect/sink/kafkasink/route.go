package kafkasink

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// route holds a producer, which it creates on demand and replaces after a lasting error. It is safe for concurrent use.
type route struct {
	options []kgo.Opt
	// turn is held by a request that must not share a record batch with another.
	turn chan struct{}

	mu      sync.Mutex             // guards the fields below
	codecs  []kgo.CompressionCodec // those that the remote cluster has not refused, by preference
	current *producer
}

func newRoute(options []kgo.Opt, batchBytes int, codecs ...kgo.CompressionCodec) *route {
	return &route{
		options: append(slices.Clip(options), kgo.ProducerBatchMaxBytes(int32(batchBytes))),
		turn:    make(chan struct{}, 1), codecs: codecs,
	}
}

func (r *route) producer() (_ *producer, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil {
		r.current, err = newProducer(r.options, append(slices.Clone(r.codecs), kgo.NoCompression()))
	}
	return r.current, err
}

// discard closes a producer, which fails all records that it holds. nil stands for the current one. With dropCodec, later
// producers use the next codec.
func (r *route) discard(p *producer, dropCodec bool) {
	r.mu.Lock()
	current := r.current
	if current == nil || p != nil && p != current {
		r.mu.Unlock()
		return
	}
	r.current = nil
	if dropCodec && len(r.codecs) > 0 {
		r.codecs = r.codecs[1:]
	}
	r.mu.Unlock()
	current.Close()
}
