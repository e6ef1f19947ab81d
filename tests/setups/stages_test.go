package setups

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// stage is a stage as the broker gets it, together with its model.
type stage struct {
	module, config, onError string
	encode                  string
	undecoded               bool // the module gets framed values as they are

	// apply returns the records for the next stage, and rejected or failed if on_error applies.
	apply func(*trial, message) ([]message, outcome)
}

// modules are the built-in plugins that the stages use.
var modules = []string{"validate", "route", "filter", "pii", "aggregate", "redact", "rekey", "split", "unique", "lookup"}

// drawStage returns a random stage for a node, or nil if its kind does not fit there.
type drawStage func(*generator, *node) *stage

// stageKinds can appear in any order, and come and go with the versions of a node.
var stageKinds = table[drawStage]{
	"filter": filterStage, "hash": hashStage, "validate": validateStage, "split": splitStage, "route": routeStage,
	"route to a missing topic": misrouteStage, "unique ids": uniqueIDStage, "declared fields": mirrorStage,
}

// redactions remove the secret. A node that has one keeps it as the first stage of all its versions.
var redactions = table[drawStage]{"mask": maskStage, "pii": piiStage}

// span is a range of event.N. The events that close windows are above all spans.
type span struct{ from, to int64 }

const maxN = 200

func (g *generator) span() span {
	from := 1 + g.Int64N(maxN-30)
	return span{from, from + 10 + g.Int64N(20)}
}

func (s span) has(m message) bool { return s.from <= m.Event.N && m.Event.N < s.to }

func (s span) String() string { return fmt.Sprintf("value.n >= %d and value.n < %d", s.from, s.to) }

func keep(m message) ([]message, outcome) { return []message{m}, none }

func filterStage(g *generator, _ *node) *stage { return filterOut(g.span()) }

func filterOut(s span) *stage {
	return &stage{module: "filter", config: fmt.Sprintf(`{"keep":"not (%v)"}`, s), apply: func(_ *trial, m message) ([]message, outcome) {
		if s.has(m) {
			return nil, none
		}
		return keep(m)
	}}
}

func hashStage(g *generator, _ *node) *stage {
	const key = "0123456789abcdef"
	return &stage{module: g.hashModule(), config: `{"hash":["user"],"key":"` + key + `"}`, apply: func(_ *trial, m message) ([]message, outcome) {
		mac := hmac.New(sha256.New, []byte(key))
		mac.Write([]byte(m.Event.User))
		m.Event.User = hex.EncodeToString(mac.Sum(nil))
		return keep(m)
	}}
}

// mirrorStage has a module with typed frames; see wasmtest.Mirror. The undeclared members of a part must move with it.
func mirrorStage(g *generator, n *node) *stage {
	return &stage{module: "mirror", config: "{}", onError: g.policy(n), apply: func(_ *trial, m message) ([]message, outcome) {
		switch e := &m.Event; {
		case e.N > maxN:
		case e.N%16 == 0:
			return nil, rejected
		default:
			e.N, e.Parts = maxN+1-e.N, slices.Clone(e.Parts)
			if last := len(e.Parts) - 1; last > 0 {
				e.Parts[0], e.Parts[last] = e.Parts[last], e.Parts[0]
			}
		}
		return keep(m)
	}}
}

func validateStage(g *generator, n *node) *stage { return rejectIn(g.span(), g.policy(n)) }

func rejectIn(s span, onError string) *stage {
	config := fmt.Sprintf(`{"schema":{"properties":{"n":{"not":{"minimum":%d,"exclusiveMaximum":%d}}}}}`, s.from, s.to)
	return &stage{module: "validate", config: config, onError: onError, apply: func(_ *trial, m message) ([]message, outcome) {
		if s.has(m) {
			return nil, rejected
		}
		return keep(m)
	}}
}

// splitStage fits only one node of a set-up, because a second split would drop every record.
func splitStage(g *generator, n *node) *stage {
	if n.place == inView || g.splitter != nil && g.splitter != n {
		return nil
	}
	g.splitter = n
	return &stage{module: "split", config: `{"field":"parts"}`, apply: func(_ *trial, m message) (parts []message, _ outcome) {
		for _, m.Event = range m.Event.Parts {
			parts = append(parts, m)
		}
		return parts, none
	}}
}

func routeStage(g *generator, n *node) *stage {
	if n.place == inView {
		return nil
	}
	if n.routed == nil {
		n.routed = g.topic(n.name+"-routed", 1+g.Int32N(3))
	}
	return routeTo(g, n, n.routed)
}

func misrouteStage(g *generator, n *node) *stage {
	if n.place == inView {
		return nil
	}
	return routeTo(g, n, &topic{name: "missing"})
}

func routeTo(g *generator, n *node, to *topic) *stage {
	s, copied := g.span(), g.IntN(2) == 0
	config := fmt.Sprintf(`{"routes":[{"when":"%v","to":%q}],"copy":%t}`, s, to.name, copied)
	return &stage{module: "route", config: config, onError: g.policy(n), apply: func(t *trial, m message) ([]message, outcome) {
		switch {
		case !s.has(m):
			return keep(m)
		case to != n.routed || to == t.version.missing:
			return nil, failed
		}
		if t.write(to, m, stored); copied {
			return keep(m)
		}
		return nil, none
	}}
}

// maskStage names the field as the first schema does, and must follow its renames.
func maskStage(*generator, *node) *stage {
	return &stage{module: "redact", config: `{"mask":["card","parts.card"]}`, apply: replaceCards(func(string) string { return "[redacted]" })}
}

func piiStage(g *generator, _ *node) *stage {
	return &stage{
		module: "pii", config: `{"detect":["card"]}`,
		apply: replaceCards(func(card string) string { return strings.ReplaceAll(card, g.secret, "[card]") }),
	}
}

func replaceCards(replace func(string) string) func(*trial, message) ([]message, outcome) {
	return func(_ *trial, m message) ([]message, outcome) {
		parts := m.Event.Parts
		m.Event.Card, m.Event.Parts = replace(m.Event.Card), nil
		for _, part := range parts {
			part.Card = replace(part.Card)
			m.Event.Parts = append(m.Event.Parts, part)
		}
		return keep(m)
	}
}

// uniqueIDStage keeps every record, unless its state is ahead of the derivation's position. It comes and goes before
// uniqueStage, which must keep its own state. A dead letter cannot resume before a stage with state.
func uniqueIDStage(_ *generator, n *node) *stage {
	if n.place != inDerivation || n.replayable {
		return nil
	}
	return &stage{module: "unique", config: `{"by":"value.id","within":"36500d"}`, apply: func(_ *trial, m message) ([]message, outcome) {
		return keep(m)
	}}
}

// uniqueStage must be the last stage, so that the output shows what it has remembered.
func uniqueStage() *stage {
	return &stage{module: "unique", config: `{"by":"value.n","within":"36500d"}`, apply: func(t *trial, m message) ([]message, outcome) {
		if !t.remember(fmt.Sprint(m.Event.N)) {
			return nil, none
		}
		return keep(m)
	}}
}

func rekeyStage() *stage {
	return &stage{module: "rekey", config: `{"fields":["shop"]}`, apply: func(_ *trial, m message) ([]message, outcome) {
		m.Key = m.Event.Shop
		return keep(m)
	}}
}

// aggregateStage absorbs every record: none is late, because each source partition is in time order. checkWindows
// compares the results.
func aggregateStage() *stage {
	config := fmt.Sprintf(`{"size":"%dms","grace":"1m","fields":["n"]}`, windowMS)
	return &stage{module: "aggregate", config: config, apply: func(t *trial, _ message) ([]message, outcome) {
		t.note(absorbed)
		return nil, none
	}}
}

// policy draws an on_error that is valid in a node. Half of the stages write dead letters.
func (g *generator) policy(n *node) string {
	if n.place != inView && g.IntN(2) == 0 {
		return g.deadLetters(n)
	}
	return oneOf(g, n.place.policies)
}

func (g *generator) deadLetters(n *node) string {
	if n.letters == nil {
		n.letters = g.topic(n.name+"-letters", 1)
	}
	g.kinds["dead letters of a "+n.place.name] = true
	return client.OnErrorDeadLetter
}
