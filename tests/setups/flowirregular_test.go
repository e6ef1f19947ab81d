package setups

import (
	"slices"
	"time"
)

const (
	// futureTime stands for a timestamp that is futureLead ahead when its event is sent.
	futureTime = lastEventTime + 1
	// futureLead is longer than a flow can run, and shorter than the hour that a topic accepts.
	futureLead = 55 * time.Minute
)

// irregularEvents adds events to the rounds of a flow. Each gets a batch of its own, because a rejection can refuse a whole
// batch.
type irregularEvents struct {
	*flowGenerator
	taken map[int64]bool // timestamps; the model has no rule for ties
}

// addIrregularEvents puts events out of order within the grace period, and adds late, future and malformed ones. It draws last,
// so it changes no other part of a seed's flow.
func (g *flowGenerator) addIrregularEvents() {
	x, rounds := irregularEvents{g, map[int64]bool{}}, g.flow.rounds[:roundsPerFlow]
	for _, r := range rounds {
		for _, b := range slices.Concat(g.eventBatches(r.first), g.eventBatches(r.second)) {
			for _, e := range b.items {
				x.taken[e.time] = true
			}
			if g.sometimes(2, "disorder") {
				g.Shuffle(len(b.items), func(i, j int) { b.items[i].time, b.items[j].time = b.items[j].time, b.items[i].time })
			}
		}
	}
	for _, s := range g.streams {
		x.addMalformed(s, textForNumber, "text for a number")
		if s.entry == byWebhook { // the broker sets its timestamps, and reads its key from the value
			continue
		}
		x.addMalformed(s, notJSON, "not JSON")
		for range 1 + g.IntN(3) {
			round := 1 + g.IntN(roundsPerFlow-1)
			x.insert(x.phase(round), x.late(s, round))
		}
		future := x.batch(s, maxN+1, futureTime) // like the closing events, it passes all filters, and its window stays open
		x.insert(x.phase(g.IntN(roundsPerFlow)), future)
		g.kinds["late event"], g.kinds["future event"] = true, true
		if g.windows != nil {
			g.kinds["future event by "+s.entry] = true
		}
	}
	if g.windows != nil {
		var t traffic
		t.producer, _ = pick(g.generator, producers)
		for _, s := range g.streams {
			t.batches = append(t.batches, x.late(s, roundsPerFlow), x.late(s, roundsPerFlow))
		}
		g.kinds["late event after the results"] = true
		g.addFinalRound("send late events", t)
	}
}

func (x irregularEvents) addMalformed(s *stream, n int64, kind string) {
	x.kinds[kind] = true
	for range 1 + x.IntN(2) {
		t := x.phase(x.IntN(roundsPerFlow))
		b := x.batch(s, n, x.timeIn(t))
		x.insert(t, b)
		j := x.manifests[0].follow(&sentEvent{item: b.items[0], stream: s})
		if j.rejected {
			x.kinds["rejection by a pipeline"] = true
		}
		for _, stop := range j.stops {
			x.kinds["stop of a "+stop.place.name] = true
		}
	}
}

// late returns an event for a window of an earlier round.
func (x irregularEvents) late(s *stream, round int) flowBatch {
	return x.batch(s, 1+x.Int64N(maxN), x.timeIn(x.phase(x.IntN(round))))
}

func (x irregularEvents) phase(round int) *traffic {
	r := &x.flow.rounds[round]
	return oneOf(x.generator, []*traffic{&r.first, &r.second})
}

// timeIn returns an unused timestamp near that of a row of a phase.
func (x irregularEvents) timeIn(t *traffic) int64 {
	at := oneOf(x.generator, those(t.batches, func(b flowBatch) bool { return b.stream == x.rows })).items[0].time
	for x.taken[at] {
		at++
	}
	x.taken[at] = true
	return at
}

func (x irregularEvents) batch(s *stream, n, at int64) flowBatch {
	e := x.item(s, n)
	e.time = at
	return flowBatch{stream: s, items: []item{e}}
}

func (x irregularEvents) insert(t *traffic, b flowBatch) {
	t.batches = slices.Insert(t.batches, x.IntN(len(t.batches)+1), b)
}
