package intake

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	watchEvery = 250 * time.Millisecond
	// shareWait bounds the wait for a broker that is told of delays.
	shareWait = time.Second
)

// Watcher finds the delays that no failed request reports. It also shares delays between brokers, because the broker that
// refuses a request need not lead its partitions.
type Watcher struct {
	Delays *Delays
	Lanes  *Lanes
	Image  func() *metadata.Image
	Peers  remote.Peers // nil for a broker that stays alone
	Others func() []raft.ServerID
	// Broken reports whether this broker cannot write to any topic.
	Broken func() bool
}

// Run returns when ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var sharing sync.WaitGroup // apart, because a slow broker must not look like a stop of this process
	defer sharing.Wait()
	if w.Peers != nil {
		sharing.Go(func() {
			for ; ctx.Err() == nil; request.Rest(ctx, watchEvery) {
				w.share(ctx)
			}
		})
	}
	for ; ctx.Err() == nil; request.Rest(ctx, watchEvery) {
		w.watch()
	}
}

func (w *Watcher) watch() {
	d, now := w.Delays, time.Since(w.Delays.epoch)
	if now-time.Duration(d.beat.Load()) >= shortestDelay {
		d.entry(allTopics, nil).extend(request.AnyPartition, 0, false)
	}
	d.beat.Store(int64(now))
	if deployment := (metadata.Deployments{Image: w.Image()}).Active(); deployment != nil {
		for _, h := range deployment.Holds {
			if t := d.of(h.Name); t != nil && t.topic.Now().Meta.Held != "" {
				t.extend(request.AnyPartition, watchEvery, false)
			}
		}
	}
	for id, e := range d.topics.Range {
		switch t := e.(*topicDelays); {
		case t.topic == nil:
		case d.catalog.Table().Topics.Get(t.topic.Name) != t.topic:
			d.topics.Delete(id)
			w.Lanes.topics.Delete(id)
		case w.stillRefuses(t) || t.hasSlowWrite():
			t.extend(request.AnyPartition, watchEvery, true)
		}
	}
}

// stillRefuses reports whether the cause of a failed write may persist. Its producer can back off for longer than an idle
// timeout.
func (w *Watcher) stillRefuses(t *topicDelays) bool {
	if !t.refused.Swap(false) || !w.Broken() && canRun(t.topic) {
		return false
	}
	t.refused.Store(true)
	return true
}

// canRun reports whether the write pipeline of a topic, if it has one, is loaded and can read its tables.
func canRun(t *catalog.Topic) bool {
	p := t.Write.Acquire()
	defer p.Release()
	return p.Err() == nil && p.TablesReady()
}

func (t *topicDelays) hasSlowWrite() bool {
	other := 1 - t.side.Load()
	if t.running[other].Load() > 0 {
		return time.Since(t.turned) >= shortestDelay
	}
	t.side.Store(other)
	t.turned = time.Now()
	return false
}

// notice is one delay. A list of them is the request of remote.ServiceDelays.
type notice struct {
	Topic     string           `json:"topic,omitempty"` // empty for all
	TopicID   metadata.TopicID `json:"topic_id,omitempty"`
	Partition int32            `json:"partition"`
	WaitMS    int64            `json:"wait_ms"` // until it ends
}

func (w *Watcher) share(ctx context.Context) {
	var notices []notice
	for _, e := range w.Delays.topics.Range {
		notices = e.(*topicDelays).appendUnsent(notices)
	}
	if len(notices) > 0 {
		ctx, cancel := context.WithTimeout(ctx, shareWait)
		defer cancel()
		payload, _ := json.Marshal(notices) // plain fields
		remote.AskAll[struct{}](ctx, w.Peers, w.Others(), remote.ServiceDelays, payload)
	}
}

func (t *topicDelays) appendUnsent(notices []notice) []notice {
	t.mu.Lock()
	defer t.mu.Unlock()
	for number := range t.unsent {
		n := notice{Partition: number, WaitMS: max(time.Until(t.until[number]), watchEvery).Milliseconds()}
		if t.topic != nil {
			n.Topic, n.TopicID = t.topic.Name, t.topic.ID
		}
		notices = append(notices, n)
	}
	clear(t.unsent)
	return notices
}

// Answer serves remote.ServiceDelays.
func (w *Watcher) Answer(_ context.Context, _ raft.ServerID, payload []byte) ([]byte, error) {
	var notices []notice
	if err := json.Unmarshal(payload, &notices); err != nil {
		return nil, fmt.Errorf("read the delays of another broker: %w", err)
	}
	for _, n := range notices {
		t := w.Delays.entry(allTopics, nil)
		if n.Topic != "" {
			if t = w.Delays.of(n.Topic); t == nil || t.topic.ID != n.TopicID {
				continue
			}
		}
		t.extend(n.Partition, time.Duration(n.WaitMS)*time.Millisecond, false)
	}
	return []byte("{}"), nil
}
