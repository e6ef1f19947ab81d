package pipeline

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// A module that exports abi.ExportBulk is offered several records at once, between which no timer is due. If it takes
// them all and the stage accepts their outputs, they then pass the stage one by one without a call. Otherwise the offer is undone.
// Results therefore do not depend on the offers.

const (
	minOffer, firstOffer, maxOffer = 3, 8, 512 // records
	// offerFuel is what an offer should use at most, beyond the fuel of the smallest. Longer calls take turns with each other
	// in the engine.
	offerFuel = 6_000_000
	// maxBackoff is the greatest number of records between two offers. It follows a failure, which costs an instance.
	maxBackoff = 4096
	// maxDecodedOffer is a size in bytes for which a Codec need not wait for memory, now or for later records.
	maxDecodedOffer = 16 << 10
)

// mayOffer reports whether the current stage gets offers. They change where ErrSplit divides an input, and so the clock and the
// random bytes of stateless stages, which a replay must repeat.
func (s *statefulRun) mayOffer() bool {
	return s.current.takesBulk && s.in.Trial == nil && !s.state.NoOffers &&
		!slices.ContainsFunc(s.pipeline.stages, func(other *stage) bool { return other.dependsOnCall && !other.stateful })
}

// offerPace keeps the work for declined offers in proportion to the records that were taken.
type offerPace struct {
	size    int // of the next offer, if it is above firstOffer
	wait    int // records before the next offer
	backoff int // what the last offer that was declined at once has added to wait
	// least is the fuel of the last offer of at most firstOffer records. A module may spend most of it once per call.
	least int64
}

// sharedPace carries the pace of a stage from one run to the next.
type sharedPace struct {
	mu   sync.Mutex
	pace offerPace
}

func (s *sharedPace) load() offerPace {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pace
}

func (s *sharedPace) store(p offerPace) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pace = p
}

// offerer makes the offers of one stage in one run.
type offerer struct {
	stage *statefulRun
	input *set
	offerPace
	first, end int          // the records of input that the last offer has taken
	times      []int64      // the stream time of each offered record
	actions    []abi.Action // for the records that were taken and have not passed yet
}

// covers reports whether an offer has taken record i, and may make one that begins with it. The timers before the record must
// have fired. o may be nil.
func (o *offerer) covers(i int) bool {
	switch {
	case o == nil:
		return false
	case i < o.end:
		return true
	case o.wait > 0:
		o.wait--
	case len(o.input.records)-i >= minOffer && o.stage.made() <= maxRunBytes:
		if o.choose(i); len(o.times) >= minOffer {
			o.first = i
			o.end = i + o.offer()
		} else {
			o.wait = len(o.times)
		}
	}
	return i < o.end
}

// pass is statefulCall for record i, which an offer has taken.
func (o *offerer) pass(i int) error {
	s, n := o.stage, 0
	for n < len(o.actions) && o.first+int(o.actions[n].Index) == i {
		n++
	}
	s.beginCall(s.st)
	s.noteSuccess()
	if n == 0 {
		s.drop(0, 1)
		s.raise(0, OutcomeAbsorbed)
	} else {
		s.follow(0, o.actions[:n], nil)
	}
	o.actions = o.actions[n:]
	s.nth++
	return s.hold()
}

// choose sets the times of the records to offer, from record first on.
func (o *offerer) choose(first int) {
	s := o.stage
	now, due, bounds, size := s.st.Time(), s.st.NextTimer(), s.bounds, 0
	o.times = o.times[:0]
	for i := first; i < min(len(o.input.records), first+max(o.size, firstOffer)); i++ {
		rec, source := &o.input.records[i], o.input.source(i)
		for ; len(bounds) > 0 && bounds[0].source < source; bounds = bounds[1:] {
			now = max(now, bounds[0].at)
		}
		now = max(now, s.advancesTo(rec.Timestamp, false))
		size += abi.DescriptorSize + abi.RecordSize(rec, s.current.mask)
		// The parts of a split record share maxRunBytes, which must count them alike in every run.
		if now >= due || size > maxCallBytes || !s.inRange(source) || o.input.sharesSource(i) {
			return
		}
		o.times = append(o.times, now)
	}
}

// offer lets the module take the chosen records, or else those before the first one that needs its own call. It returns their number.
func (o *offerer) offer() int {
	records, fuel := o.prepare(), o.stage.use.Fuel
	n := o.call(records)
	switch {
	case n > 0 && n == len(records):
		used := o.stage.use.Fuel - fuel
		if n <= firstOffer {
			o.least = used
		}
		affordable := offerFuel * int64(n) / max(used-o.least, 1)
		o.offerPace = offerPace{size: int(min(int64(max(o.size, 2*n)), affordable, maxOffer)), least: o.least}
	case n >= minOffer && o.call(records[:n]) == n:
		o.offerPace = offerPace{size: n, wait: 1, least: o.least}
	default:
		backoff := min(2*o.backoff+1, maxBackoff)
		o.offerPace, n = offerPace{wait: backoff, backoff: backoff}, 0
	}
	return n
}

// prepare returns the chosen records as the module gets them. Decoding can end them early.
func (o *offerer) prepare() []record.Record {
	s := o.stage
	s.from, s.call.Timer = *o.input, false
	s.from.records = s.from.records[:o.first+len(o.times)]
	records := s.from.records[o.first:]
	if d := &s.out.decoding; d.codec != nil {
		_ = s.decodeFrom(o.first, maxDecodedOffer) // the record's own call reports the error
		records = d.records
	}
	if s.current.comparesKeys {
		return s.state.compared(records)
	}
	return records
}

// call returns how many of the records the module can take. Unless that is all, it has undone the offer.
func (o *offerer) call(records []record.Record) (n int) {
	if len(records) == 0 {
		return 0
	}
	s := o.stage
	in := &s.call
	in.Records, in.Times, in.BaseTimestamp = records, o.times[:len(records)], s.baseTimestamp(records[0].Timestamp)
	s.st.Begin(math.MinInt64)
	answer := engine.BulkAnswer{Actions: s.out.offered[:0], Accept: func(actions []abi.Action) bool {
		n = o.acceptable(len(records), actions)
		return n == len(records)
	}}
	err := s.current.pool.Bulk(s.ctx, in, &s.use, &s.out.arena, &answer)
	if in.Times, o.actions, s.out.offered = nil, answer.Actions, answer.Actions; err != nil { // if the cause lasts, a record's own call reports it
		o.backoff = maxBackoff
	}
	if n < len(records) {
		s.st.Undo()
	}
	s.st.Counters.Keep()
	s.written += s.st.Written()
	return n
}

// acceptable returns how many of the offered records have the results that their own calls would have.
func (o *offerer) acceptable(offered int, actions []abi.Action) int {
	s, n := o.stage, offered
	if s.st.UsedExpiry() { // it applied the time before the offer to all records
		return 0
	}
	for n > 0 && s.st.MayBeDue(o.times[n-1]) { // the module has set an earlier timer
		n--
	}
	if at := slices.IndexFunc(actions, func(a abi.Action) bool { return a.Kind == abi.Keep || a.Kind == abi.Reject }); at >= 0 {
		n = min(n, int(actions[at].Index))
	}
	if n < offered {
		return n
	}
	for at := range actions {
		// A refused output must undo the changes of its record, and of no other.
		index := int(actions[at].Index)
		if _, why := s.check(o.first+index, actions[at:at+1]); cmp.Or(why, s.aborted) != nil {
			return index
		}
	}
	return n
}
