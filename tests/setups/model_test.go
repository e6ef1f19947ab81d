package setups

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// message is the content of a record.
type message struct {
	Key    string
	Time   int64 // Unix milliseconds, or replayTime
	Schema int   // index in setup.schemas
	Event  event
	Stage  string `json:",omitempty"` // of a dead letter: the index of the stage that refused it
}

// replayTime stands for the timestamp of a replayed record, which the broker's clock decides.
const replayTime = -1

// outcome is what became of an input record. If its parts differ, the greatest value applies.
type outcome int

const (
	none outcome = iota
	filtered
	absorbed
	stored
	deadLettered
	rejected
	failed
	paused // not a final outcome: the derivation must wait for another version
)

func (o outcome) String() string {
	return [...]string{"none", "filtered", "absorbed", "stored", "dead-lettered", "rejected", "failed", "paused"}[o]
}

// tick is a time on the logical clock of a run.
type tick = int64

const never tick = math.MaxInt64

// version is the behavior of a node, from the request that sets it until the response to the request that replaces it.
type version struct {
	stages       []*stage
	from, until  tick
	loaded       tick   // its lookups see the rows that were written before
	missing, cut *topic // a destination that does not exist; one that is deleted before the test reads it
}

// receipt is what a producer was told about a record.
type receipt int

const (
	accepted receipt = iota
	refused
	repeated  // the response to a retry, whose verdict may be that of another version
	abandoned // nothing is written, because the record's batch or transaction was refused
	aborted   // by the producer
)

// input is a record that a node has processed.
type input struct {
	message
	partition   int32
	replayed    bool // replayed records are ordered only among themselves
	from, until tick // when the node may have processed it
	firstStage  int
	receipt     receipt
	optional    bool // compaction may have removed it
}

// output is a record that the model expects.
type output struct {
	topic *topic
	stage int
	message
}

func (o output) String() string { return o.topic.name + " " + asJSON(o.message) }

// trial is one way in which a node may process an input.
type trial struct {
	node    *node
	version *version
	input   *input
	stage   int
	choices []choice // of its lookups
	chosen  int      // so far

	outputs    []output
	rows       int // that the stages have stored, including the overtaken ones
	remembered []string
	yielded    []string // keys that an input of another partition must have had first
	omitted    bool     // a row was overtaken
	outcome    outcome
	refused    bool // the producer is told, and nothing is written
}

// choice is one of several versions of a row.
type choice struct{ index, of int }

// choose returns an index below n.
func (t *trial) choose(n int) int {
	if t.chosen == len(t.choices) {
		t.choices = append(t.choices, choice{of: n})
	}
	t.chosen++
	return t.choices[t.chosen-1].index
}

func (t *trial) note(o outcome) { t.outcome = max(t.outcome, o) }

// overtaken reports whether a row with a new key may be omitted, because a compacted topic has a newer one. A row from after
// an addition of partitions is newer than one from before it, whatever its timestamp.
func (t *trial) overtaken(to *topic, m message) bool {
	if t.node.place != inDerivation || !to.compacted() || !strings.HasPrefix(m.Key, "shop") {
		return false
	}
	return slices.ContainsFunc(slices.Concat(to.log...), func(r record) bool {
		return r.Key == m.Key && r.Time != m.Time && (r.Time > m.Time || r.Time == replayTime || t.input.from < t.node.source.grownAt)
	})
}

func (t *trial) write(to *topic, m message, o outcome) {
	if o == stored {
		// Only a record with a single row counts as filtered when that row is overtaken. With unique by a field, one
		// partition gets all rows, and can tell whether all are overtaken.
		t.rows++
		if t.rows > 1 && !slices.ContainsFunc(t.version.stages, func(s *stage) bool { return s.module == "unique" }) {
			t.note(stored)
		}
		if t.overtaken(to, m) && t.choose(2) == 1 {
			t.omitted = true
			return
		}
	}
	if t.note(o); to != t.version.cut {
		t.outputs = append(t.outputs, output{to, t.stage, m})
	}
}

// overtakenPrefix marks a key in a node's state whose first input may have left no output, because its row was overtaken.
const overtakenPrefix = "overtaken "

// remember adds a key to the state, and reports whether the key is new. The first input of each partition competes for it.
func (t *trial) remember(key string) bool {
	own := fmt.Sprint(t.input.partition, "/", key)
	if t.node.state[key] || t.node.state[own] || slices.Contains(t.remembered, own) {
		return false
	}
	if t.remembered = append(t.remembered, own); t.choose(2) == 1 {
		t.yielded = append(t.yielded, key)
		return false
	}
	t.remembered = append(t.remembered, key)
	return true
}

// run takes a record through the stages from an index on.
func (t *trial) run(index int, m message) {
	if t.stage = index; index == len(t.version.stages) {
		t.write(t.node.output, m, stored)
		return
	}
	s := t.version.stages[index]
	next, problem := s.apply(t, m)
	switch {
	case problem == none:
	case s.onError == "pause" && t.input.Event.ID != t.node.skipped:
		t.note(paused)
	case s.onError == "dead_letter":
		m.Stage = strconv.Itoa(index)
		t.write(t.node.letters, m, deadLettered)
	case s.onError == "skip" && problem == failed:
		next = []message{m}
	default:
		t.note(problem)
		t.refused = t.refused || t.node.place == inPipeline && (problem == rejected || s.onError != "drop")
	}
	for _, m := range next {
		t.run(index+1, m)
	}
}

// try lists a trial for each combination of choices.
func (n *node) try(v *version, in *input) (all []*trial) {
	for choices := []choice(nil); ; choices[len(choices)-1].index++ {
		t := &trial{node: n, version: v, input: in, outcome: filtered, choices: choices}
		if t.run(in.firstStage, in.message); t.refused {
			t.outputs = nil
		}
		all, choices = append(all, t), t.choices
		for len(choices) > 0 && choices[len(choices)-1].index+1 == choices[len(choices)-1].of {
			choices = choices[:len(choices)-1]
		}
		if len(choices) == 0 {
			return all
		}
	}
}

// trials lists every way in which the versions that were active at the time may process an input.
func (n *node) trials(in *input) (all []*trial) {
	for _, v := range n.versions {
		if v.from < in.until && in.from < v.until {
			all = append(all, n.try(v, in)...)
		}
	}
	if in.optional {
		all = append(all, &trial{outcome: filtered})
	}
	return all
}

// fitsReceipt reports whether the trial agrees with what the producer was told.
func (t *trial) fitsReceipt(r receipt) bool {
	return t.outcome != paused && (r == repeated || t.refused == (r == refused))
}

// tally bounds the counts of an account. The bounds differ if two allowed outcomes of a record look the same.
type tally struct {
	records     int64
	least, most [paused]int64
}

func (a *tally) add(trials []*trial) {
	possible := map[outcome]bool{}
	for _, t := range trials {
		possible[t.outcome] = true
	}
	a.records++
	for o := range possible {
		if a.most[o]++; len(possible) == 1 {
			a.least[o]++
		}
	}
}

// comparison matches the inputs of a node in one round with the records that it wrote.
type comparison struct {
	node      *node
	report    func(check, format string, args ...any)
	unclaimed map[string][]record // by output.String
	last      map[string]placed   // by the stream of inputs, destination and keys
	alike     [][]*trial          // for each input, the trials that its outputs cannot tell apart
}

// placed is the last output of a key.
type placed struct {
	record
	input *input
	stage int
}

// compare checks that the new records of a node's destinations are exactly the outputs of its inputs, in order.
func (n *node) compare(inputs []input, report func(check, format string, args ...any)) {
	c := comparison{node: n, report: report, unclaimed: map[string][]record{}, last: map[string]placed{}}
	for _, t := range n.destinations() {
		for _, r := range t.fresh {
			content := output{topic: t, message: r.message}.String()
			c.unclaimed[content] = append(c.unclaimed[content], r)
		}
	}
	for _, in := range slices.Concat(inputs, n.replayed) {
		c.match(&in)
	}
	unseen := func(key string) bool { return !n.state[key] && !n.state[overtakenPrefix+key] }
	for _, trials := range c.alike {
		if !slices.ContainsFunc(trials, func(t *trial) bool { return !slices.ContainsFunc(t.yielded, unseen) }) {
			report(checkRecords, "every input with %s was dropped as a repetition", those(trials[0].yielded, unseen)[0])
		}
	}
	for _, content := range slices.Sorted(maps.Keys(c.unclaimed)) {
		for _, r := range c.unclaimed[content] {
			report(checkRecords, "no input explains partition %d, offset %d of %s", r.partition, r.offset, content)
		}
	}
}

// match finds the trial that explains the most records, and claims them.
func (c *comparison) match(in *input) {
	all := c.node.trials(in)
	fitting := slices.DeleteFunc(slices.Clone(all), func(t *trial) bool {
		return !t.fitsReceipt(in.receipt) || slices.ContainsFunc(t.outputs, func(o output) bool { return len(c.unclaimed[o.String()]) == 0 })
	})
	if len(fitting) == 0 {
		c.reportMismatch(in, all)
		return
	}
	best := slices.MaxFunc(fitting, func(a, b *trial) int { return cmp.Compare(len(a.outputs), len(b.outputs)) })
	alike := those(fitting, func(t *trial) bool {
		return slices.EqualFunc(t.outputs, best.outputs, func(a, b output) bool { return a.String() == b.String() })
	})
	c.alike = append(c.alike, alike)
	if !in.replayed || c.node.place == inPipeline { // a derivation's account covers only its source
		c.node.tally.add(those(fitting, func(t *trial) bool { return len(t.outputs) == len(best.outputs) }))
	}
	for _, key := range best.remembered {
		if !slices.ContainsFunc(alike, func(t *trial) bool { return !slices.Contains(t.remembered, key) }) {
			c.node.state[key] = true
		}
	}
	for _, t := range those(alike, func(t *trial) bool { return t.omitted }) {
		for _, key := range t.remembered {
			c.node.state[overtakenPrefix+key] = true
		}
	}
	for _, o := range best.outputs {
		content := o.String()
		c.checkPlace(in, o, c.unclaimed[content][0])
		c.unclaimed[content] = c.unclaimed[content][1:]
	}
}

func (c *comparison) reportMismatch(in *input, trials []*trial) {
	var want, got []string
	for _, t := range trials {
		want = append(want, fmt.Sprintf("%v %v", t.outcome, t.outputs))
	}
	for content, records := range c.unclaimed {
		if len(records) > 0 && strings.HasPrefix(records[0].Event.ID+".", in.Event.ID+".") {
			got = append(got, content)
		}
	}
	slices.Sort(got)
	c.report(checkRecords, "input %s of partition %d (replayed: %t, refused: %t)\n\tgot  %v\n\twant %s",
		asJSON(in.message), in.partition, in.replayed, in.receipt == refused, got, strings.Join(slices.Compact(want), "\n\tor   "))
}

// checkPlace checks the partition of an output, and its order among the outputs with the same key.
func (c *comparison) checkPlace(in *input, o output, r record) {
	if o.Key != in.Key && o.topic.grownAt == 0 && r.partition != partitionOf(o.Key, o.topic.partitions) {
		c.report(checkOrder, "partition %d is not that of the key of %v", r.partition, o)
	}
	key := fmt.Sprintln(in.partition, in.replayed, o.topic.name, in.Key, o.Key)
	last, ok := c.last[key]
	switch {
	case !ok:
	case last.partition != r.partition:
		if o.topic.grownAt == 0 && c.node.source.grownAt == 0 {
			c.report(checkOrder, "key %s of %s moves from partition %d to %d", o.Key, o.topic.name, last.partition, r.partition)
		}
	case r.offset > last.offset:
	case last.input == in && last.stage != o.stage:
		return // the parts of one record that leave at different stages have no order
	default:
		c.report(checkOrder, "key %s of %s/%d has event %s at offset %d, before event %s at offset %d",
			o.Key, o.topic.name, r.partition, r.Event.ID, r.offset, last.Event.ID, last.offset)
	}
	c.last[key] = placed{r, in, o.stage}
}

// partitionOf is the choice of Kafka's default partitioner.
func partitionOf(key string, partitions int32) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: []byte(key)}, int(partitions)))
}

const windowMS = 10 * 60_000

// window is a result of aggregate.
type window struct {
	Key               string
	Start, Count, Sum int64
}

// windowsOf computes the windows of a partition. The first `closed` of them must have a result once the partition has
// the closing events.
func windowsOf(records []record) (windows []window, closed int) {
	closing := false
	for _, r := range records {
		start := r.Time - r.Time%windowMS
		i := slices.IndexFunc(windows, func(w window) bool { return w.Key == r.Key && w.Start == start })
		if i < 0 {
			i, windows = len(windows), append(windows, window{Key: r.Key, Start: start})
		}
		windows[i].Count++
		windows[i].Sum += r.Event.N
		if closing = closing || r.Event.N > maxN; r.Event.N <= maxN {
			closed = len(windows)
		}
	}
	if !closing {
		closed = 0
	}
	return windows, closed
}
