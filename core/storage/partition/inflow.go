package partition

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// fedOrigin has a position once a derivation that wrote to the partition has been forgotten.
const fedOrigin = "derived"

// Inflow describes the writers of a partition.
type Inflow struct {
	End     int64    // the high watermark, including open transactions
	Fed     bool     // a derivation has written to the partition, possibly one that has ended
	Origins []string // of the derivation tasks that have written to it and have not ended
	// Produced is the greatest timestamp of the other records that were applied since the partition was opened.
	// ProducedAt is when the last of them was applied; zero if there was none.
	Produced   int64
	ProducedAt time.Time
}

// Inflow is safe for concurrent use.
func (p *Partition) Inflow() Inflow {
	m := &p.machine
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	in := Inflow{End: m.state.next, Produced: m.produced.timestamp, ProducedAt: m.produced.at}
	for origin, position := range m.state.positions {
		if position.feeds() {
			if in.Fed = true; origin != fedOrigin {
				in.Origins = append(in.Origins, origin)
			}
		}
	}
	return in
}

// WasFed returns Inflow.Fed for a Capture.State.
func WasFed(state []byte) (bool, error) {
	s, err := decodeState(state)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(s.positions)), Position.feeds), nil
}

// feeds reports whether the position was written with derived records. A task's position in its source has a plan.
func (p Position) feeds() bool {
	if p.Kind != PositionOffset || p.Plan != "" {
		return false
	}
	_, fence := FencedGroup(p.Origin)
	return !fence
}

// fedPositions returns the positions to write when origins are forgotten, so that Inflow.Fed stays true.
func (m *machine) fedPositions(ended []string) []Position {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	if !slices.ContainsFunc(ended, func(origin string) bool { return m.state.positions[origin].feeds() }) {
		return nil
	}
	return []Position{OffsetPosition(fedOrigin, 0)}
}

// produced describes the records that neither a derivation nor a link wrote. It is not replicated state.
type produced struct {
	timestamp int64
	at        time.Time
}

// producedTime returns the greatest timestamp that producers have written in the entry that s has just applied, or math.MinInt64.
// begin is the entry's first offset. applyBatches has decided whether a derivation wrote it.
func (s *state) producedTime(e *replica.Entry, begin int64) int64 {
	greatest := int64(math.MinInt64)
	if s.othersEnd <= begin || len(e.Extensions) > 0 && s.positions[copyOrigin].Next == s.next {
		return greatest
	}
	for b, err := range record.All(e.Data) {
		if err == nil && !b.IsControl() {
			greatest = max(greatest, b.MaxTimestamp())
		}
	}
	return greatest
}

// observe takes the greatest producedTime of some entries.
func (p *produced) observe(greatest int64) {
	if greatest == math.MinInt64 {
		return
	}
	if !p.at.IsZero() {
		greatest = max(greatest, p.timestamp)
	}
	p.timestamp, p.at = greatest, time.Now()
}
