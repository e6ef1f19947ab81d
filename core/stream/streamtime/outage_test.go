package streamtime

import (
	"testing"
	"testing/synctest"
	"time"
)

// topics plays the producers of some derivations, second by second.
type topics struct {
	*testing.T
	graph   reports
	tracker *Tracker
	last    Watermark
}

// newTopics gives the partitions of each derivation the times that they have reached.
func newTopics(t *testing.T, clock Clock, times map[uint64][]int64) *topics {
	p := &topics{T: t, graph: reports{}}
	for id, reached := range times {
		for _, ms := range reached {
			p.graph[id] = append(p.graph[id], at(ms, func(r *Report) { r.Lane.Clock = clock }))
		}
	}
	p.tracker = NewTracker(p.graph, 9, timeout)
	p.tracker.AwaitsProducers = true
	return p
}

// pass lets time pass in which only some partitions get records.
func (p *topics) pass(d time.Duration, active ...*Report) {
	for range d / time.Second {
		time.Sleep(time.Second)
		var ids []uint64
		for id, partitions := range p.graph {
			ids = append(ids, id)
			for i := range partitions {
				partitions[i].Quiet += time.Second
			}
		}
		for _, r := range active {
			r.Quiet = 0
		}
		p.last, _ = p.tracker.Watermark(p.Context(), fedBy(ids...))
	}
}

func (p *topics) want(when string, ms int64, idle bool) {
	p.Helper()
	if p.last.Time != ms || p.tracker.Idle(p.last) != idle {
		p.Errorf("%s: %+v, want the time %d and idle=%t", when, p.last, ms, idle)
	}
}

func TestOutageMakesNoPartitionIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTopics(t, ProducerClock, map[uint64][]int64{1: {9, 5}})
		p.pass(time.Hour)
		p.want("in the outage", 5, false)
		p.pass(timeout/3, &p.graph[1][0])
		p.want("while one producer is back", 5, false)
		p.pass(timeout/3, &p.graph[1][0])
		p.want("when the other partition stays quiet", 9, false)
		p.pass(time.Hour)
		p.want("in the next outage", 9, false)
	})
}

func TestQuietInputHoldsAnActiveOne(t *testing.T) {
	for clock, want := range map[Clock]int64{NoClock: 5, ProducerClock: 5, BrokerClock: 9} {
		synctest.Test(t, func(t *testing.T) {
			p := newTopics(t, clock, map[uint64][]int64{1: {9}, 2: {5}})
			p.pass(2*timeout, &p.graph[1][0])
			p.want("with one quiet input", want, false)
			p.pass(2 * timeout)
			p.want("with two quiet inputs", want, clock == BrokerClock)
		})
	}
}

func TestLaneKeepsItsClock(t *testing.T) {
	for clock, flags := range map[Clock]byte{ProducerClock: 0, BrokerClock: 2, NoClock: 4} {
		lane := Lane{Source: 1, Output: 1, Clock: clock}
		stored := lane.Encode()
		if got, err := DecodeLane(stored); err != nil || got != lane || stored[laneBytes-1] != flags {
			t.Errorf("%x is read as %+v, %v; want %+v", stored, got, err, lane)
		}
	}
}
