package setups

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// item is an event or a row of a flow.
type item struct {
	ID    int               `json:"id"`
	Key   string            `json:"key"` // at its origin
	Shop  string            `json:"shop"`
	User  string            `json:"user"`
	Card  string            `json:"card"`
	N     int64             `json:"n"`
	Bit   int64             `json:"bit"`           // unique in its window, so that the window's sum names its events
	Marks map[string]string `json:"marks"`         // the version of each step that it has passed
	Row   int               `json:"row,omitempty"` // the id of the row that a join has found

	time      int64
	deleted   bool // a tombstone
	scattered bool // its producer ignores the key when it chooses the partition
}

// The values of item.N that stand for malformed events.
const (
	textForNumber = -1 // n is a string
	notJSON       = -2
)

var (
	malform = strings.NewReplacer(`"n":-1,`, `"n":"many",`, `"n":-2,`, `"n":oops,`)
	repair  = strings.NewReplacer(`"n":"many",`, `"n":-1,`, `"n":oops,`, `"n":-2,`)
)

func (e item) malformed() bool { return e.N == textForNumber || e.N == notJSON }

func (e item) value() []byte { return []byte(malform.Replace(asJSON(e))) }

func parseItem(value string) (e item, err error) {
	err = json.Unmarshal([]byte(repair.Replace(value)), &e)
	return e, err
}

func (e item) window() window { return window{Key: e.User, Start: e.time - e.time%windowMS} }

// passage is the state of an event in a topic.
type passage struct {
	item
	key    string
	joined bool
}

// action is a stage as a manifest declares it, together with its model.
type action struct {
	Module          string          `json:"module"`
	Config          json.RawMessage `json:"config"`
	ID              string          `json:"id,omitempty"`
	OnError         string          `json:"on_error,omitempty"`
	DeadLetterTopic string          `json:"dead_letter_topic,omitempty"`

	// apply returns a further topic that gets the event, and whether the next stage gets it.
	apply func(*passage) (to *topic, kept bool)
}

func newAction(module, config string, apply func(*passage) (*topic, bool)) action {
	return action{Module: module, Config: json.RawMessage(config), apply: apply}
}

// fails reports whether the stage cannot process an event. Only conditions read n, and only a plain count reads no value.
func (a action) fails(e item) bool {
	return e.N == notJSON && string(a.Config) != "{}" || e.N == textForNumber && (a.Module == "filter" || a.Module == "route")
}

func unchanged(*passage) (*topic, bool) { return nil, true }

func markAction(slot string, version int) action {
	mark := fmt.Sprint("v", version)
	return newAction("redact", fmt.Sprintf(`{"mask":["marks.%s"],"replacement":%q}`, slot, mark), func(p *passage) (*topic, bool) {
		p.Marks = maps.Clone(p.Marks)
		p.Marks[slot] = mark
		return nil, true
	})
}

func (s span) contains(p *passage) bool { return s.from <= p.N && p.N < s.to }

func filterAction(s span) action {
	return newAction("filter", filterOut(s).config, func(p *passage) (*topic, bool) { return nil, !s.contains(p) })
}

func rekeyAction() action {
	return newAction("rekey", rekeyStage().config, func(p *passage) (*topic, bool) {
		p.key = p.Shop
		return nil, true
	})
}

func joinAction(table *topic) action {
	config := fmt.Sprintf(`{"table":%q,"key":"value.shop","fields":{"row":"id"}}`, table.name)
	return newAction("lookup", config, func(p *passage) (*topic, bool) {
		p.joined = true
		return nil, true
	})
}

// uniqueAction keeps every record, unless its state is ahead of the derivation's position.
func uniqueAction() action {
	a := newAction("unique", `{"by":"value.id","within":"36500d"}`, unchanged)
	a.ID = "ids"
	return a
}

func (f *flow) windowAction() action {
	a := newAction("aggregate", f.windowSettings(fmt.Sprintf(`"size":"%dms","fields":["bit"]`, windowMS)), unchanged)
	a.ID = "windows"
	return a
}

// diversions send the events of a span to another topic.
var diversions = table[func(span, *topic) action]{
	"route":        func(s span, to *topic) action { return routeAction(s, to, false) },
	"route a copy": func(s span, to *topic) action { return routeAction(s, to, true) },
	"dead letters": func(s span, to *topic) action {
		a := newAction("validate", rejectIn(s, "").config, divert(s, to, false))
		a.OnError, a.DeadLetterTopic = client.OnErrorDeadLetter, to.name
		return a
	},
}

func routeAction(s span, to *topic, copied bool) action {
	return newAction("route", fmt.Sprintf(`{"routes":[{"when":"%v","to":%q}],"copy":%t}`, s, to.name, copied), divert(s, to, copied))
}

func divert(s span, to *topic, copied bool) func(*passage) (*topic, bool) {
	return func(p *passage) (*topic, bool) {
		if s.contains(p) {
			return to, copied
		}
		return nil, true
	}
}

// journey is what a manifest does with an event.
type journey struct {
	at       map[*topic]passage // each topic and view that it reaches
	stops    []step             // the views and derivations that cannot process it
	rejected bool               // by the write pipeline
}

// follow takes an event through all steps of one manifest.
func (m manifest) follow(e *sentEvent) journey {
	j := journey{at: map[*topic]passage{e.stream.topic: {item: e.item, key: e.Key}}}
	for _, s := range m.steps {
		for _, source := range []*topic{s.source, s.second} {
			if p, reached := j.at[source]; reached && !s.absent {
				j.pass(s, p)
			}
		}
	}
	return j
}

func (j *journey) pass(s step, p passage) {
	if s.place == inPipeline {
		delete(j.at, s.source)
	}
	for _, a := range s.actions {
		if a.fails(p.item) {
			if s.place == inPipeline {
				j.rejected = true
			} else {
				j.stops = append(j.stops, s)
			}
			return
		}
		to, kept := a.apply(&p)
		if to != nil {
			j.at[to] = p
		}
		if !kept {
			return
		}
	}
	j.at[s.output] = p
}

// sentEvent is an event that its origin has acknowledged or rejected.
type sentEvent struct {
	item
	stream         *stream
	oldest, newest int // the manifests that it may pass
	row            int // the index of the last row of its shop that was acknowledged before it was sent
	receipt        receipt
	behind         bool // an earlier event is newer by more than the grace period, so this one may be late
}

// ledger is all that the model of a flow knows besides the manifests: the acknowledged inputs, in order.
type ledger struct {
	events []*sentEvent
	rows   map[string][]int // the ids of each shop's rows; 0 for none
	newest int64            // the greatest timestamp of an event that is not in the future
}

func (l *ledger) add(e *sentEvent, grace time.Duration) {
	l.events, e.behind = append(l.events, e), l.newest-e.time > grace.Milliseconds()
	if e.time <= lastEventTime {
		l.newest = max(l.newest, e.time)
	}
}

// event returns nil if no event has the id.
func (l *ledger) event(id int) *sentEvent {
	if i := slices.IndexFunc(l.events, func(e *sentEvent) bool { return e.ID == id }); i >= 0 {
		return l.events[i]
	}
	return nil
}

// arrival is a record that has left the flow.
type arrival struct {
	partition  int32
	key, value string
}

// observed is an event at an outlet.
type observed struct {
	passage
	partition int32
	position  int // among the arrivals of its outlet
}

// outcomes is what has left a flow.
type outcomes struct {
	at      map[*outlet]map[int]observed // by event id
	windows map[window]int64             // the sums, by key and start; nil until all are closed
	late    map[int]bool                 // the events in the dead-letter topic of the windows
	skips   []skip
}

type reportFunc = func(check, format string, args ...any)

// observe indexes the arrivals of an outlet. Each must be an acknowledged event, and arrive once.
func (l *ledger) observe(o *outlet, arrivals []arrival, report reportFunc) map[int]observed {
	all := map[int]observed{}
	for position, a := range arrivals {
		e, err := parseItem(a.value)
		got := observed{passage: passage{item: e, key: a.key}, partition: a.partition, position: position}
		if err != nil || l.event(e.ID) == nil {
			report(checkRecords, "no acknowledged event explains %+v", a)
		} else if _, repeated := all[got.ID]; !repeated {
			all[got.ID] = got
		} else if !outletKinds[o.kind].repeats {
			report(checkRecords, "%+v has arrived twice", a)
		}
	}
	return all
}

// differences lists where the outcomes of an event are not those of a journey.
func (f *flow) differences(e *sentEvent, j journey, out outcomes) (found []string) {
	describe := func(p passage, exists, joined bool) string {
		if !exists {
			return "nothing"
		}
		if joined { // checkJoin judges the row
			p.Row = 0
		}
		return p.key + " " + asJSON(p.item)
	}
	for _, o := range f.outlets {
		want, expected := j.at[o.source]
		got, arrived := out.at[o][e.ID]
		if g, w := describe(got.passage, arrived, want.joined), describe(want, expected, false); g != w {
			found = append(found, fmt.Sprintf("%s has %s, want %s", o.source.name, g, w))
		}
	}
	if told := e.receipt != accepted; told != j.rejected && e.receipt != repeated {
		found = append(found, fmt.Sprintf("its producer got a rejection: %t", told))
	}
	for _, s := range j.stops {
		if !slices.ContainsFunc(out.skips, func(k skip) bool { return k.step == s.name && k.event == e.ID }) {
			found = append(found, s.name+" has not stopped at it")
		}
	}
	if out.windows != nil {
		_, reached := j.at[f.windows]
		counted, late := out.windows[e.window()]&e.Bit != 0, out.late[e.ID]
		if late && !reached || counted != (reached && !late && e.N <= maxN) { // the other windows must stay open
			found = append(found, fmt.Sprintf("window %+v counts it: %t; it is late: %t; it reaches the stage: %t", e.window(), counted, late, reached))
		}
	}
	return found
}

// explain returns the journey through one manifest that gives all outcomes of an event, or the differences from each.
func (f *flow) explain(e *sentEvent, out outcomes) (_ journey, mismatch string) {
	for version := e.oldest; version <= e.newest; version++ {
		j := f.manifests[version].follow(e)
		found := f.differences(e, j, out)
		if len(found) == 0 {
			return j, ""
		}
		mismatch += fmt.Sprintf("\n\tmanifest %d:\n\t\t%s", version, strings.Join(found, "\n\t\t"))
	}
	return journey{}, mismatch
}

// compare checks that each event has passed one manifest as a whole, with a current row and in the order of its key.
func (f *flow) compare(l *ledger, out outcomes, report reportFunc) {
	last := map[string]observed{}
	for _, e := range l.events {
		j, mismatch := f.explain(e, out)
		if mismatch != "" {
			report(checkRecords, "no manifest explains event %d of %s:%s", e.ID, e.stream.name, mismatch)
			continue
		}
		for _, o := range f.outlets {
			got, arrived := out.at[o][e.ID]
			if !arrived {
				continue
			}
			if allowed := l.rows[e.Shop][e.row:]; j.at[o.source].joined && !slices.Contains(allowed, got.Row) {
				report(checkJoins, "event %d of %s has row %d in %s, want one of %v", e.ID, e.Shop, got.Row, o.source.name, allowed)
			}
			if e.scattered { // it has no order with the other events of its key
				continue
			}
			lane := fmt.Sprintln(o.source.name, got.partition, e.stream.name, e.Key, got.key)
			if before, ok := last[lane]; ok && e.Key != "" && got.position < before.position && !outletKinds[o.kind].unordered {
				report(checkOrder, "%s/%d has event %d before event %d of %s", o.source.name, got.partition, e.ID, before.ID, e.Key)
			}
			last[lane] = got
		}
	}
}
