package setups

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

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

func windowAction() action {
	config := fmt.Sprintf(`{"by":"value.user","size":"%dms","grace":"%dms","fields":["bit"]}`, windowMS, grace.Milliseconds())
	a := newAction("aggregate", config, unchanged)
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

// journey is an event in each topic and view that it reaches.
type journey map[*topic]passage

// follow takes an event through all steps of one manifest.
func (m manifest) follow(e *sentEvent) journey {
	j := journey{e.stream.topic: {item: e.item, key: e.Key}}
	for _, s := range m.steps {
		p, kept := j[s.source]
		if !kept || s.absent {
			continue
		}
		if s.place == inPipeline {
			delete(j, s.source)
		}
		for i := 0; kept && i < len(s.actions); i++ {
			var to *topic
			if to, kept = s.actions[i].apply(&p); to != nil {
				j[to] = p
			}
		}
		if kept {
			j[s.output] = p
		}
	}
	return j
}

// sentEvent is an event that its origin has acknowledged.
type sentEvent struct {
	item
	stream         *stream
	oldest, newest int // the manifests that it may pass
	row            int // the index of the last row of its shop that was acknowledged before it was sent
}

// ledger is all that the model of a flow knows besides the manifests: the acknowledged inputs, in order.
type ledger struct {
	events []*sentEvent
	rows   map[string][]int // the ids of each shop's rows; 0 for none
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
}

type reportFunc = func(check, format string, args ...any)

// observe indexes the arrivals of an outlet. Each must be an acknowledged event, and arrive once.
func (l *ledger) observe(o *outlet, arrivals []arrival, report reportFunc) map[int]observed {
	all := map[int]observed{}
	for position, a := range arrivals {
		got := observed{passage: passage{key: a.key}, partition: a.partition, position: position}
		if json.Unmarshal([]byte(a.value), &got.item) != nil || !slices.ContainsFunc(l.events, func(e *sentEvent) bool { return e.ID == got.ID }) {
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
		want, expected := j[o.source]
		got, arrived := out.at[o][e.ID]
		if g, w := describe(got.passage, arrived, want.joined), describe(want, expected, false); g != w {
			found = append(found, fmt.Sprintf("%s has %s, want %s", o.source.name, g, w))
		}
	}
	if _, expected := j[f.windows]; out.windows != nil && e.N <= maxN && expected != (out.windows[e.window()]&e.Bit != 0) {
		found = append(found, fmt.Sprintf("window %+v has the sum %d; want bit %d: %t", e.window(), out.windows[e.window()], e.Bit, expected))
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
	return nil, mismatch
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
			if allowed := l.rows[e.Shop][e.row:]; j[o.source].joined && !slices.Contains(allowed, got.Row) {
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
