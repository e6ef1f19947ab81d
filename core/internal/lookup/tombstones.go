package lookup

import (
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// minInspectionInterval bounds how often a former table is loaded.
const minInspectionInterval = 10 * time.Minute

// inspection is what a broker knows about the tombstones of a table that no stage uses any more.
type inspection struct {
	harmlessAt time.Time // no tombstone hid a row then; zero if that was never seen
	due        time.Time
}

// TombstoneAge returns how long compaction must keep the tombstones of a topic, whatever its configuration says. They
// stay while one of them may hide a row in another partition or spelling, which would otherwise return in the next copy.
func (m *Manager) TombstoneAge(name string) time.Duration {
	if t := m.find(name); t != nil {
		if s := t.status.Load(); s.usage.hidden > 0 || s.rows == nil || time.Since(s.currentAt) > maxAge {
			return math.MaxInt64
		}
		return minTombstoneAge
	}
	image := m.Image()
	topic := image.Topic(name)
	if topic == nil || !slices.Contains(metadata.History{Image: image}.FormerTables(), topic.ID) {
		return 0
	}
	if last := m.inspections.Load(); last != nil {
		if at := (*last)[topic.ID].harmlessAt; !at.IsZero() {
			return time.Since(at) + minTombstoneAge
		}
	}
	return math.MaxInt64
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

// inspectFormerTables loads each former table from time to time, so that its tombstones can expire. It must not be called
// concurrently.
func (m *Manager) inspectFormerTables(image *metadata.Image) {
	var last map[metadata.TopicID]inspection
	if p := m.inspections.Load(); p != nil {
		last = *p
	}
	next := map[metadata.TopicID]inspection{}
	for _, id := range (metadata.History{Image: image}).FormerTables() {
		if next[id] = last[id]; time.Now().After(last[id].due) {
			next[id] = m.inspect(image.TopicByID(id), last[id])
		}
	}
	m.inspections.Store(&next)
}

// inspect returns last while the copy loads.
func (m *Manager) inspect(topic *metadata.Topic, last inspection) inspection {
	t, err := m.use(topic.Name, topic.ID)
	if err != nil {
		return last
	}
	s := t.status.Load()
	if s.currentAt.IsZero() && s.err == nil {
		return last
	}
	config, _ := metadata.ParseExtendedConfig(topic.Config) // it was checked when it was set
	last.due = time.Now().Add(max(config.TombstoneRetention/2, minInspectionInterval))
	if s.rows != nil && !s.currentAt.IsZero() && s.usage.hidden == 0 {
		last.harmlessAt = s.currentAt
	}
	return last
}
