package setups

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// lookupTable is a compacted topic with a row for each shop. It changes while records flow.
type lookupTable struct {
	topic
	initial []rowWrite
	rows    map[string][]*row // every committed version, by key
	frame   []byte            // precedes each value
}

// rowWrite is one change of a row.
type rowWrite struct {
	shop                 string
	event                *event // nil for a tombstone
	transactional, abort bool
}

// row is a version of a row, from the request that writes it until its successor can be read.
type row struct {
	event       *event
	from, until tick
}

func (g *generator) addTable() {
	g.table = &lookupTable{
		topic: topic{name: g.name + "-table", partitions: 1 + g.Int32N(3), config: map[string]string{"cleanup.policy": "compact"}},
		rows:  map[string][]*row{},
	}
	for shop := range shops {
		w := rowWrite{shop: fmt.Sprint("shop", shop), event: g.row()}
		g.table.initial, g.table.rows[w.shop] = append(g.table.initial, w), []*row{{until: never}}
	}
}

// row returns an event without the secret. Its order is unique.
func (g *generator) row() *event {
	g.events++
	return &event{ID: "row", User: "user", Shop: "shop", Card: "none", Order: fmt.Sprintf("%036d", g.events), N: 1 + g.Int64N(maxN)}
}

// rowWrites draws the changes that accompany one batch.
func (g *generator) rowWrites() (writes []rowWrite) {
	for range g.IntN(3) {
		w := rowWrite{shop: fmt.Sprint("shop", g.IntN(shops)), event: g.row(), transactional: g.IntN(2) == 0}
		if w.abort = w.transactional && g.IntN(2) == 0; w.abort {
			g.kinds["aborted row"] = true
		}
		if g.IntN(4) == 0 {
			w.event, g.kinds["deleted row"] = nil, true
		}
		writes = append(writes, w)
	}
	return writes
}

// withLookup adds a lookup to most versions of a set-up that has a table. In a write pipeline, nothing may be routed
// after a lookup, and no record with a routed part or copy may reach it.
func (g *generator) withLookup(n *node, stages []*stage) []*stage {
	if g.table == nil || g.IntN(4) == 0 {
		return stages
	}
	at, onError := len(stages), oneOf(g, n.place.policies)
	if n.place != inPipeline {
		at, onError = g.IntN(len(stages)+1), g.policy(n)
	} else if slices.ContainsFunc(stages, func(s *stage) bool { return s.module == "split" || strings.Contains(s.config, `"copy":true`) }) {
		return stages
	}
	g.kinds["lookup in a "+n.place.name], g.kinds["rows in "+g.formatName()] = true, true
	return slices.Insert(stages, at, g.table.lookup(oneOf(g, []string{"drop", "reject"}), onError))
}

// lookup replaces the field that selects what the later stages do.
func (table *lookupTable) lookup(missing, onError string) *stage {
	config := fmt.Sprintf(`{"table":%q,"key":"value.shop","fields":["n","order"],"missing":%q}`, table.name, missing)
	return &stage{module: "lookup", config: config, onError: onError, apply: func(t *trial, m message) ([]message, outcome) {
		oldest := t.version.loaded // a copy may lag, but a derivation waits for it
		if t.node.place == inDerivation {
			oldest = max(oldest, t.input.from)
		}
		visible := those(table.rows[m.Event.Shop], func(r *row) bool { return r.from < t.input.until && oldest < r.until })
		switch e := visible[t.choose(len(visible))].event; {
		case e != nil:
			m.Event.N, m.Event.Order = e.N, e.Order
			return keep(m)
		case missing == "reject":
			return nil, rejected
		}
		return nil, none
	}}
}

func (r *run) createTable() {
	if r.table == nil {
		return
	}
	if r.format.schema != nil {
		r.table.frame = frameOf(r.schemaID(0))
	}
	r.createTopic(&r.table.topic)
	r.writeRows(r.table.initial)
}

func frameOf(schemaID int) []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(schemaID)) }

func (r *run) writeRows(writes []rowWrite) {
	t := r.table
	for _, w := range writes {
		k := &kgo.Record{Topic: t.name, Partition: partitionOf(w.shop, t.partitions), Key: []byte(w.shop), Timestamp: time.Now()}
		if w.event != nil {
			k.Value = slices.Concat(t.frame, r.format.encode(r.schemas[0], *w.event))
		}
		open, from := httpSender, r.now()
		if w.transactional {
			open = httpTransactionSender
		}
		r.until("write a row", func() error {
			s, err := open(r, t.name)
			if err != nil {
				return err
			}
			defer s.close()
			_, err = s.send([]*kgo.Record{k}, w.abort)
			return err
		})
		r.until("wait for the end of the row's transaction", func() error {
			ends, err := r.ends(t.name, t.partitions)
			if err == nil {
				_, err = consumeHTTP(r, t.name, ends)
			}
			return err
		})
		if versions := t.rows[w.shop]; !w.abort {
			versions[len(versions)-1].until = r.now()
			t.rows[w.shop] = append(versions, &row{event: w.event, from: from, until: never})
		}
	}
}
