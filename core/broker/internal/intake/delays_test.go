package intake

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// watched is a broker with the topic "in", which has id 1 and two partitions.
type watched struct {
	*Watcher
	t      *testing.T
	broken atomic.Bool
	stop   context.CancelFunc
}

func watch(t *testing.T) *watched {
	c, meta := catalog.New(), &metadata.Topic{ID: 1, Name: "in", Partitions: 2}
	topic := catalog.NewTopic(meta)
	topic.State.Store(&catalog.TopicState{Topic: topic, Meta: meta})
	c.Newest.Store(&catalog.Table{Topics: c.Table().Topics.With("in", topic)})
	w := &watched{t: t}
	w.Watcher = &Watcher{Delays: NewDelays(c), Lanes: &Lanes{Catalog: c}, Image: metadata.NewImage, Broken: w.broken.Load}
	w.start()
	return w
}

func (w *watched) start() {
	ctx, cancel := context.WithCancel(w.t.Context())
	w.stop = cancel
	go w.Run(ctx)
	synctest.Wait()
}

// after checks which partitions have been delayed within the last second, after some time.
func (w *watched) after(d time.Duration, want ...bool) {
	w.t.Helper()
	<-time.After(d)
	synctest.Wait() // the watcher may be due at the same instant
	for number, delayed := range want {
		if since := w.Delays.Since(1, int32(number)); since < time.Second != delayed {
			w.t.Errorf("partition %d was last delayed %v ago", number, since)
		}
	}
}

func (w *watched) write(number int32, err error) {
	write := w.Delays.Begin("in")
	defer write.End()
	write.Note(number, err)
}

func TestDelays(t *testing.T) {
	full := errcode.New(errcode.DiskFull, "full")
	for name, test := range map[string]func(*watched){
		"a retriable error": func(w *watched) {
			w.write(1, full)
			w.after(0, false, true)
			w.write(request.AnyPartition, full)
			w.after(0, true, true)
			w.after(time.Second, false, false)
		},
		"a permanent error": func(w *watched) {
			w.write(0, errcode.New(errcode.InvalidRecord, "bad"))
			w.write(7, full)
			w.after(0, false, false)
		},
		"a producer backs off while the cause lasts": func(w *watched) {
			w.broken.Store(true)
			w.after(time.Minute, false, false)
			w.write(0, full)
			w.after(time.Minute, true, true)
			w.broken.Store(false)
			w.after(2*time.Second, false, false)
		},
		"a slow write among fast ones": func(w *watched) {
			slow := w.Delays.Begin("in")
			for range 20 {
				w.write(0, nil)
				<-time.After(100 * time.Millisecond)
			}
			w.after(0, true, true)
			slow.End()
			w.after(2*time.Second, false, false)
		},
		"overlapping fast writes": func(w *watched) {
			for previous, i := w.Delays.Begin("in"), 0; i < 20; i++ {
				next := w.Delays.Begin("in")
				previous.End()
				previous = next
				w.after(300*time.Millisecond, false, false)
			}
		},
		"a quota": func(w *watched) {
			w.Delays.Throttle("in", 100*time.Millisecond)
			w.after(0, false, false)
			w.Delays.Throttle("in", time.Minute)
			w.after(time.Minute, true, true)
			w.after(time.Second, false, false)
		},
		"a wait for memory": func(w *watched) {
			w.Delays.Block(time.Second)
			w.after(0, true, true)
		},
		"a frozen process": func(w *watched) {
			w.stop()
			w.after(time.Minute, true, true)
			w.start()
			w.after(0, true, true)
			w.after(time.Second, false, false)
		},
		"another broker refuses": func(w *watched) {
			other := watch(w.t)
			other.write(1, full)
			payload, err := json.Marshal(other.Delays.of("in").appendUnsent(nil))
			if err == nil {
				_, err = w.Answer(w.t.Context(), "other", payload)
			}
			if err != nil {
				w.t.Fatal(err)
			}
			w.after(0, false, true)
			if echo := w.Delays.of("in").appendUnsent(nil); len(echo) > 0 {
				w.t.Errorf("the broker would send back %+v", echo)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(watch(t)) }) })
	}
}
