package setups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// change is what happens in a round besides its records. Each function may be nil.
type change struct {
	text   string
	before func(*run) // before the first batch, while all derivations are idle
	during func(*run) // while records flow; the last batch follows it
	after  func(*run) // after the last batch

	backlog *node // the derivation that is paused until after
}

// changes plan a change, or return nil if theirs does not fit the set-up.
var changes = table[func(*generator) *change]{
	"upgrade":                  planUpgrade,
	"replay dead letters":      planReplay,
	"pause on error":           planPauseOnError,
	"build a backlog":          planBacklog,
	"add a field":              planAddField,
	"rename the secret field":  planRename,
	"add partitions":           planAddPartitions,
	"compact":                  planCompaction,
	"re-create the source":     planRecreateSource,
	"re-create a route target": planRecreateTarget,
	"kill a broker": func(g *generator) *change {
		number := g.IntN(3)
		return &change{during: func(r *run) { r.cluster.kill(r, number) }}
	},
}

func isDerivation(n *node) bool { return n.place == inDerivation }

func isReplayable(n *node) bool { return n.replayable }

func planUpgrade(g *generator) *change {
	n := oneOf(g, g.nodes)
	g.kinds["upgrade a "+n.place.name] = true
	stages := n.draw()
	return &change{text: n.name + describe(stages), during: func(r *run) { r.put(n, stages) }}
}

// planReplay changes the validation, and then replays the dead letters of earlier rounds.
func planReplay(g *generator) *change {
	n := oneOf(g, those(g.nodes, isReplayable))
	if n == nil || len(g.rounds) == 0 {
		return nil
	}
	g.kinds["replay in a "+n.place.name] = true
	stages := n.draw()
	return &change{text: "of " + n.name + " after an upgrade" + describe(stages), during: func(r *run) {
		r.put(n, stages)
		r.replay(n)
	}}
}

// planPauseOnError inserts a stage that stops a derivation, and removes it after the derivation has stopped. In every
// second round, it first skips the record.
func planPauseOnError(g *generator) *change {
	n := oneOf(g, those(g.nodes, func(n *node) bool { return isDerivation(n) && !n.replayable }))
	if n == nil {
		return nil
	}
	repaired := n.draw()
	stages := slices.Insert(slices.Clone(repaired), g.IntN(len(repaired)), rejectIn(g.span(), client.OnErrorPause))
	// checkWindows expects every record of the source in a window.
	skips := len(g.rounds)%2 == 1 && !slices.ContainsFunc(repaired, func(s *stage) bool { return s.module == "aggregate" })
	if skips {
		g.kinds["skip a paused record"] = true
	}
	return &change{text: "in " + n.name + describe(stages), during: func(r *run) { r.put(n, stages) }, after: func(r *run) {
		for _, upstream := range those(r.nodes[:slices.Index(r.nodes, n)+1], isDerivation) {
			r.await(upstream)
		}
		if skips {
			r.skip(n)
			r.await(n)
		}
		r.put(n, repaired)
	}}
}

// skip discards the record at which a derivation has paused, if there is one.
func (r *run) skip(n *node) {
	var at *client.RecordPosition
	r.until("skip a record of "+n.name, func() error {
		s, err := r.status(n)
		if err != nil || s.PausedRecord == nil || at != nil && *at != *s.PausedRecord { // an earlier attempt has succeeded
			return err
		}
		at = s.PausedRecord
		log := n.source.log[at.Partition]
		if i := slices.IndexFunc(log, func(m record) bool { return m.offset == at.Offset }); i >= 0 {
			n.skipped = log[i].Event.ID
		}
		_, err = r.client.AlterDerivation(r.ctx, n.name, client.DerivationChange{Skip: &client.RecordSkip{Partition: at.Partition, Offset: at.Offset}})
		return err
	})
}

func planBacklog(g *generator) *change {
	n := oneOf(g, those(g.nodes, isDerivation))
	if n == nil {
		return nil
	}
	pause := func(paused bool) func(*run) {
		return func(r *run) {
			r.replace(n, n.sameVersion(nil), func() { // like a new version, resuming ends a problem
				r.until("pause or resume "+n.name, func() error {
					_, err := r.client.AlterDerivation(r.ctx, n.name, client.DerivationChange{Paused: &paused})
					return err
				})
			})
		}
	}
	return &change{text: "for " + n.name, before: pause(true), after: pause(false), backlog: n}
}

// planAddField and planRename add a schema, which the producer registers at its first use.
func planAddField(g *generator) *change {
	s := g.schemas[len(g.schemas)-1]
	if g.format.schema == nil || s.note {
		return nil
	}
	s.note = true
	g.schemas = append(g.schemas, s)
	return &change{}
}

func planRename(g *generator) *change {
	if g.format.schema == nil || g.encoded != nil {
		return nil // the renamed field would not fit the encoding
	}
	s := g.schemas[len(g.schemas)-1]
	s.alias, s.card = s.card, fmt.Sprint("pan", len(g.schemas))
	g.schemas = append(g.schemas, s)
	if g.kinds["mask"] {
		g.kinds["rename a masked field in "+g.formatName()] = true
	}
	return &change{text: "to " + s.card}
}

func planAddPartitions(g *generator) *change {
	t := oneOf(g, g.readable)
	pins := func(s *stage) bool { return s.module == "aggregate" || s.module == "unique" && g.partitions[t] == 1 }
	if slices.ContainsFunc(g.nodes, func(n *node) bool { return n.source == t && slices.ContainsFunc(n.stages, pins) }) {
		more := client.TopicChange{Partitions: g.partitions[t] + 1}
		return &change{text: "to " + t.name + ", which must be refused", during: func(r *run) {
			r.until("have added partitions refused", func() error {
				if _, err := r.client.AlterTopic(r.ctx, t.name, more); !client.IsCode(err, errcode.InvalidPartitions) {
					return cmp.Or(err, errors.New("they were added"))
				}
				return nil
			})
		}}
	}
	partitions := g.partitions[t] + 1 + g.Int32N(2)
	if g.splitsRows(t, partitions, g.keyKeepers) {
		return nil
	}
	g.partitions[t] = partitions
	return &change{text: fmt.Sprintf("to %s: %d", t.name, partitions), during: func(r *run) {
		r.until("add partitions", func() error {
			_, err := r.client.AlterTopic(r.ctx, t.name, client.TopicChange{Partitions: partitions})
			return err
		})
		t.partitions, t.grownAt = partitions, r.now()
	}}
}

// keyKeepers returns the outputs of the derivations that read a topic and keep its keys.
func (g *generator) keyKeepers(source *topic) (outputs []*topic) {
	for _, n := range those(g.nodes, isDerivation) {
		if n.source == source && !slices.ContainsFunc(n.stages, func(s *stage) bool { return s.module == "rekey" }) {
			outputs = append(outputs, n.output)
		}
	}
	return outputs
}

// splitsRows reports whether a new partition count would move the keys of a compacted topic, which the broker refuses. A
// record keeps its partition number if its source and its output have the same count.
func (g *generator) splitsRows(t *topic, partitions int32, keyKeepers func(*topic) []*topic) bool {
	return t.compacted() || slices.ContainsFunc(keyKeepers(t), func(output *topic) bool {
		n := g.partitions[output]
		return n > 1 && (n == g.partitions[t] || n == partitions) && g.splitsRows(output, n, keyKeepers)
	})
}

const day = "86400000"

// planCompaction compacts the records of earlier rounds. Compaction is off at other times, because the model needs to
// read every record that a derivation reads.
func planCompaction(g *generator) *change {
	t := oneOf(g, those(g.topics, (*topic).compacted))
	if t == nil || len(g.rounds) == 0 {
		return nil
	}
	return &change{text: t.name, before: func(r *run) {
		r.configure(t, map[string]string{"segment.ms": "1", "min.compaction.lag.ms": "0"})
		r.until("compact "+t.name, func() error {
			for p, left := range r.read(t) {
				if len(left) == len(t.log[p]) && slices.ContainsFunc(left, t.superseded) {
					return fmt.Errorf("partition %d has all its records", p)
				}
			}
			return nil
		})
		r.configure(t, map[string]string{"segment.ms": day, "min.compaction.lag.ms": day})
	}}
}

// configure uses the Kafka protocol, because HTTP cannot set segment.ms.
func (r *run) configure(t *topic, config map[string]string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name}
	for name, value := range config {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	r.until("configure "+t.name, func() error {
		c, err := kgo.NewClient(r.kafkaOptions()...)
		if err != nil {
			return err
		}
		defer c.Close()
		request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
		res, err := request.RequestWith(r.ctx, c)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(res.Resources[0].ErrorCode)
	})
}

// planRecreateSource also re-creates the nodes of the source, which prevent its deletion. Their outputs stay.
func planRecreateSource(g *generator) *change {
	if len(g.rounds) == 0 {
		return nil
	}
	return &change{before: func(r *run) {
		nodes := those(r.nodes, func(n *node) bool { return n.source == r.source })
		for _, n := range nodes {
			r.until("delete "+n.name, func() error { return ignore(n.place.remove(r, n), n.place.unknown) })
		}
		r.deleteTopic(r.source)
		r.createTopic(r.source)
		for _, n := range nodes {
			r.create(n)
		}
	}}
}

// planRecreateTarget replaces a topic while a stage routes to it. The stage fails while the topic is missing.
func planRecreateTarget(g *generator) *change {
	n := oneOf(g, those(g.nodes, func(n *node) bool { return n.routed != nil }))
	if n == nil {
		return nil
	}
	stages := n.draw()
	if !slices.ContainsFunc(stages, func(s *stage) bool { return strings.Contains(s.config, n.routed.name) }) {
		return nil
	}
	return &change{text: n.routed.name + describe(stages), before: func(r *run) { r.put(n, stages) }, during: func(r *run) {
		for _, v := range n.versions {
			v.cut = n.routed
		}
		r.replace(n, n.sameVersion(n.routed), func() { r.deleteTopic(n.routed) })
		r.replace(n, n.sameVersion(nil), func() { r.createTopic(n.routed) })
	}}
}

// ignore hides the error that a retry gets if the first attempt took effect.
func ignore(err error, code client.Code) error {
	if client.IsCode(err, code) {
		return nil
	}
	return err
}
