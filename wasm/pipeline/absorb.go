package pipeline

import (
	"math"
	"sync"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// A module that exports abi.ExportAbsorb is offered several records at once, between which no timer is due. If it absorbs
// them all, they then pass the stage one by one without a call. Otherwise the offer is undone. Results therefore do not
// depend on the offers.

const (
	minOffer, firstOffer, maxOffer = 3, 8, 512 // records
	// maxBackoff is the greatest number of records between two offers. It follows a failure, which costs an instance.
	maxBackoff = 4096
	// maxDecodedOffer is a size in bytes for which a Codec need not wait for memory.
	maxDecodedOffer = 16 << 10
)

// offerPace keeps the work for declined offers in proportion to the absorbed records.
type offerPace struct {
	size    int // of the next offer, if it is above firstOffer
	wait    int // records before the next offer
	backoff int // what the last offer that absorbed nothing has added to wait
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

// absorber makes the offers of one stage in one run.
type absorber struct {
	stage *statefulRun
	input *set
	offerPace
	end   int     // the records of input before this index have passed the stage or are absorbed
	times []int64 // the stream time of each offered record
}

// covers reports whether record i is absorbed, and may make an offer that begins with it. The timers before the record must
// have fired. a may be nil.
func (a *absorber) covers(i int) bool {
	switch {
	case a == nil:
		return false
	case i < a.end:
		return true
	case a.wait > 0:
		a.wait--
	case len(a.input.records)-i >= minOffer && a.stage.made() <= maxRunBytes:
		if a.choose(i); len(a.times) >= minOffer {
			a.end = i + a.offer(a.input.records[i:i+len(a.times)])
		} else {
			a.wait = len(a.times)
		}
	}
	return i < a.end
}

// choose sets the times of the records to offer, from record first on.
func (a *absorber) choose(first int) {
	s := a.stage
	now, due, bounds, size := s.st.Time(), s.st.NextTimer(), s.bounds, 0
	a.times = a.times[:0]
	for i := first; i < min(len(a.input.records), first+max(a.size, firstOffer)); i++ {
		rec, source := &a.input.records[i], a.input.source(i)
		for ; len(bounds) > 0 && bounds[0].source < source; bounds = bounds[1:] {
			now = max(now, bounds[0].at)
		}
		now = max(now, s.advancesTo(rec.Timestamp, false))
		size += abi.DescriptorSize + abi.RecordSize(rec, s.current.mask)
		// The parts of a split record share maxRunBytes, which must count them alike in every run.
		if now >= due || size > maxCallBytes || !s.inRange(source) || a.input.sharesSource(i) {
			return
		}
		a.times = append(a.times, now)
	}
}

// offer lets the module absorb the records, or else those before the first one that it cannot absorb. It returns their number.
func (a *absorber) offer(records []record.Record) int {
	records = a.prepare(records)
	n := a.call(records)
	switch {
	case n > 0 && n == len(records):
		a.offerPace = offerPace{size: min(max(a.size, 2*n), maxOffer)}
	case n >= minOffer && a.call(records[:n]) == n:
		a.offerPace = offerPace{size: n, wait: 1}
	default:
		backoff := min(2*a.backoff+1, maxBackoff)
		a.offerPace, n = offerPace{wait: backoff, backoff: backoff}, 0
	}
	return n
}

// prepare returns records as the module gets them. Decoding can end them early.
func (a *absorber) prepare(records []record.Record) []record.Record {
	s := a.stage
	if d := &s.out.decoding; d.codec != nil {
		s.from = set{records: records}
		_ = s.decodeFrom(0, maxDecodedOffer) // the record's own call reports the error
		records = d.records
	}
	if s.current.comparesKeys {
		return s.state.compared(records)
	}
	return records
}

// call returns how many of the records the module can absorb. Unless that is all, it has undone the offer.
func (a *absorber) call(records []record.Record) int {
	if len(records) == 0 {
		return 0
	}
	s := a.stage
	in := &s.call
	in.Records, in.Times, in.BaseTimestamp, in.Timer = records, a.times[:len(records)], records[0].Timestamp, false
	s.st.Begin(math.MinInt64)
	n, err := s.current.pool.Absorb(s.ctx, in, &s.use)
	if in.Times = nil; err != nil { // if the cause lasts, a record's own call reports it
		a.backoff = maxBackoff
	}
	if s.st.UsedExpiry() { // it applied the time before the offer to all records
		n = 0
	}
	for n > 0 && s.st.MayBeDue(a.times[n-1]) { // the module has set an earlier timer
		n--
	}
	if n < len(records) {
		s.st.Undo()
	}
	s.stateBytes += s.st.Written()
	return n
}
