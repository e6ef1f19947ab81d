package lookup

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// A tombstone can hide a row in another partition or spelling, which compaction does not remove. The row would return if that
// tombstone expired. A table's copy knows of such rows. Any other topic is inspected when it has tombstones to expire.

// inspectionRest is the pause between two inspections of a topic, as a multiple of their duration.
const inspectionRest = 10

// minInspectedBytes is the least size of the tombstones that one inspection judges.
const minInspectedBytes = 4 << 20

// inspector holds the inspections of this broker.
type inspector struct {
	mu     sync.Mutex // guards topics
	topics map[metadata.TopicID]inspected
}

type inspected struct {
	last      inspection
	wanted    bool
	notBefore time.Time
}

// Tombstones says which tombstones of a partition compaction must keep, whatever the topic's configuration says.
type Tombstones struct {
	MinAge time.Duration
	Keeps  func(offset int64) bool // for older ones; nil means false
	Due    func()                  // to be called if tombstones remain beyond the configured age; may be nil
}

// Tombstones returns the rule for one compaction of a partition.
func (m *Manager) Tombstones(topic *metadata.Topic, partition int32) Tombstones {
	if t := m.find(topic.Name); t != nil {
		if s := t.status.Load(); s.usage.hidden > 0 || s.rows == nil || time.Since(s.currentAt) > maxAge {
			return Tombstones{MinAge: math.MaxInt64}
		}
		return Tombstones{MinAge: minTombstoneAge}
	}
	if strings.HasPrefix(topic.Name, "__") { // nobody reads an internal topic by key
		return Tombstones{}
	}
	last := m.inspector.last(topic.ID)
	return Tombstones{
		MinAge: time.Since(last.at), // the greatest duration before the first inspection
		Keeps:  func(offset int64) bool { return last.keeps(partition, offset) },
		Due: func() {
			m.inspector.update(topic.ID, func(i *inspected) { i.wanted = i.wanted || i.last.at.Equal(last.at) })
		},
	}
}

// HidesRows reports whether a tombstone in this broker's current copy of a table hides a row in another partition or
// spelling. Compaction does not remove such a row.
func (m *Manager) HidesRows(name string) bool {
	t := m.find(name)
	if t == nil {
		return false
	}
	s := t.status.Load()
	return s.usage.hidden > 0 && time.Since(s.currentAt) <= maxAge
}

// runInspections inspects one topic at a time, until ctx ends.
func (m *Manager) runInspections(ctx context.Context) {
	for ; ctx.Err() == nil; pause(ctx, maintainEvery) {
		for _, id := range m.inspector.due(m.Image()) {
			if topic := m.Image().TopicByID(id); topic != nil && ctx.Err() == nil {
				m.renewInspection(ctx, topic)
			}
		}
	}
}

func (m *Manager) renewInspection(ctx context.Context, topic *metadata.Topic) {
	began := time.Now()
	found, err := m.inspect(ctx, topic, int(max(m.MaxBytes/4, minInspectedBytes)))
	rest := inspectionRest * time.Since(began)
	switch hiding := len(slices.Concat(found.hiding...)); {
	case ctx.Err() != nil:
		return
	case err != nil:
		m.Logger.Warn("cannot check whether tombstones hide rows; they stay until a retry succeeds", "topic", topic.Name, "error", err)
		found, rest = m.inspector.last(topic.ID), rest+reloadAfter
	case hiding > 0:
		m.Logger.Warn("tombstones are kept because their rows have another partition or spelling; "+
			"write a tombstone with each row's exact key to its partition", "topic", topic.Name, "tombstones", hiding)
	}
	m.inspector.update(topic.ID, func(i *inspected) { *i = inspected{last: found, notBefore: time.Now().Add(rest)} })
}

func (n *inspector) last(id metadata.TopicID) inspection {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.topics[id].last
}

func (n *inspector) update(id metadata.TopicID, change func(*inspected)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := n.topics[id]
	change(&i)
	n.topics[id] = i
}

// due returns the topics to inspect now, and forgets the deleted ones.
func (n *inspector) due(image *metadata.Image) (ids []metadata.TopicID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, i := range n.topics {
		if image.TopicByID(id) == nil {
			delete(n.topics, id)
		} else if i.wanted && time.Now().After(i.notBefore) {
			ids = append(ids, id)
		}
	}
	return ids
}
