package metadata

import (
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/errcode"
)

// A repartitioned derivation runs as two steps, each with the id, positions and tasks of an ordinary derivation:
//
//	source → head: the stages before Shuffle.Stage → shuffle topic → tail: the other stages → output
//
// The metadata stores only the declared derivation, so that both steps have the same version and the same pause. The
// head has the derivation's id, and the tail has Shuffle.ID. All stateful stages are in the tail, but on rows
// the head has state too.

// StateTopicPrefix is followed by the id of a derivation or step in the names of its internal topics.
const StateTopicPrefix = "__derivation_state_"

// ShuffleTopicSuffix follows the id of the tail in the name of its source.
const ShuffleTopicSuffix = "_repartition"

// ShuffleMessageBytes is the max.message.bytes of a shuffle topic.
const ShuffleMessageBytes = maxMaxMessageBytes

// GroupByKey is the Shuffle.By that stands for the record's key.
const GroupByKey = "key"

// GroupByPartition is the Shuffle.By under which a record with a key keeps its partition number. It needs Shuffle.Inherited.
const GroupByPartition = "partition"

// Shuffle divides one version of a derivation into its steps. It needs FlowVersion.
type Shuffle struct {
	ID    uint64 `json:"id"`    // of the tail; changes only in a replay
	Stage int    `json:"stage"` // index of the tail's first stage; with Grouping.Orders, it can be the number of stages
	// By selects a record's partition: GroupByKey, GroupByPartition, GroupByInputs, "value" or a field path. If it is empty,
	// all records go to one partition.
	By string `json:"by,omitempty"`
	// Head is the version that introduced the head's stages and By. Each record in the shuffle topic carries it.
	Head uint64 `json:"head"`
	// Inherited is the number of partitions in which the tail continues the state from before the repartitioning.
	Inherited int32 `json:"inherited,omitempty"`
	// Partitioner has placed that state, and remains in a replay. It is 0 for Murmur2.
	Partitioner Partitioners `json:"partitioner,omitempty"`
	// Gathers sends the records without a group to the topic's last partition. That is one beyond Inherited, up to MaxPartitions,
	// so that they start at their own stream time. It is not set if they may already have state.
	Gathers bool `json:"gathers,omitempty"`
	// Overtakes means that an inherited stream time may have passed records of other source partitions. The first of them that
	// would be discarded pauses the derivation, which clears the field.
	Overtakes bool `json:"overtakes,omitempty"`
	// Merged is as in Grouping.
	Merged bool `json:"merged,omitempty"`
	// KeyValues means that a join stores and partitions records by the values of their keys, and not by their spellings. It
	// changes only when the state begins anew, and needs DefaultsVersion.
	KeyValues bool `json:"key_values,omitempty"`
	// Rows means that the derivation reads rows. Only ID, Stage, By and Head then apply, and Stage can be the number of stages.
	Rows bool `json:"rows,omitempty"`
}

// Orders reports whether the repartitioning of a version with some stages was made for Grouping.Orders.
func (s *Shuffle) Orders(stages []Stage) bool {
	return !s.Rows && (s.Merged || s.Stage == len(stages) || s.Stage > 0 && !slices.ContainsFunc(stages, Stage.hasState))
}

// Topic returns the name of the shuffle topic.
func (s *Shuffle) Topic() string {
	return StateTopicPrefix + strconv.FormatUint(s.ID, 10) + ShuffleTopicSuffix
}

// Grouping describes which records the stateful stages of a derivation must see in one partition. The broker computes
// it, because the metadata does not record what modules do.
type Grouping struct {
	Stage int    `json:"stage,omitempty"` // as in Shuffle
	By    string `json:"by,omitempty"`    // as in Shuffle
	// Stateful means that there is a stateful stage, and Regroups that its groups are not the keys of the source.
	Stateful bool `json:"stateful,omitempty"`
	Regroups bool `json:"regroups,omitempty"`
	// WasSplit means that the groups of the replaced version already span partitions, so an update may keep its state.
	WasSplit bool `json:"was_split,omitempty"`
	// Orders means that the stages pass rows with new keys to a compacted topic. The tail then keeps an older row from following
	// a newer one. It has only the stages from the first one that is stateful or routes to such a topic.
	Orders bool `json:"orders,omitempty"`
	// Merged means that a derivation upstream has given the rows new keys, so their order in a partition says nothing.
	Merged bool `json:"merged,omitempty"`
	// KeyValues means that the module of a join supports Shuffle.KeyValues.
	KeyValues bool `json:"key_values,omitempty"`
}

func (g *Grouping) hasKeyValues() bool { return g != nil && g.KeyValues }

// Spans reports whether a group can be in several partitions of a source. old is nil for a new derivation. A single
// source partition needs no repartitioning, which would double its writes.
func (g Grouping) Spans(source *Topic, old *Derivation) bool {
	grown := source.Grown() || old != nil && old.SourcePartitions > 0 && old.SourcePartitions < source.Partitions
	return g.Orders || g.Stateful && source.Partitions > 1 && (g.Regroups || grown || old != nil && old.Strays == StraysFound)
}

// spansPartitions is Grouping.Spans for d, the successor of old. Any group can be in several inputs.
func (i *Image) spansPartitions(g *Grouping, old, d *Derivation) bool {
	return g.Stateful && len(d.Inputs) > 0 || g.Spans(i.Topic(d.Topic), old)
}

// Step marks a Derivation value as one step of a derivation that is repartitioned or has several inputs. It is not stored.
type Step struct {
	Of    *Derivation
	Tail  bool
	Input int // of a head: its index in Of.Inputs
}

// Declared returns the derivation that d is a step of, or else d.
func (d *Derivation) Declared() *Derivation {
	if d.Step != nil {
		return d.Step.Of
	}
	return d
}

// IsTail reports whether d is the step that reads a shuffle topic.
func (d *Derivation) IsTail() bool { return d.Step != nil && d.Step.Tail }

// StateID returns the id in the name of a step's changelog.
func (d *Derivation) StateID() uint64 {
	if d.IsTail() && d.Step.Of.Shuffle.Inherited > 0 {
		return d.Step.Of.ID
	}
	return d.ID
}

// KeepsPartitions reports whether a derivation processes each record with a key under its source partition's number.
func (d *Derivation) KeepsPartitions() bool {
	return d.Shuffle == nil || d.Shuffle.By == GroupByPartition
}

// Steps returns what runs for a derivation: itself, or its heads and its tail. The last one has the stateful stages.
func (d *Derivation) Steps() []*Derivation {
	if d.Step != nil || d.Shuffle == nil && len(d.Inputs) == 0 {
		return []*Derivation{d}
	}
	if d.Shuffle == nil {
		return d.perInput(*d)
	}
	head, tail := *d, *d
	head.Shuffle, head.Step, head.Retired = nil, &Step{Of: d}, nil
	tail.Shuffle, tail.Step, tail.Retired = nil, &Step{Of: d, Tail: true}, nil
	head.Output, tail.Topic = d.Shuffle.Topic(), d.Shuffle.Topic()
	tail.ID, tail.FirstID, tail.StartFrom, tail.SourcePartitions = d.Shuffle.ID, 0, StartEarliest, 0
	tail.Held = d.HeldTail
	head.Stages, tail.Stages = d.current().divide()
	for _, r := range d.Retired {
		before, after := r.divide()
		head.Retired = append(head.Retired, Revision{Version: r.Version, Stages: before})
		tail.Retired = append(tail.Retired, Revision{Version: r.Version, Stages: after})
	}
	return append(d.perInput(head), &tail)
}

// StepsOf returns the steps of derivations.
func StepsOf(derivations []*Derivation) (steps []*Derivation) {
	for _, d := range derivations {
		steps = append(steps, d.Steps()...)
	}
	return steps
}

// Revisions returns the retired versions of a derivation, followed by the current one.
func (d *Derivation) Revisions() []Revision { return append(slices.Clip(d.Retired), d.current()) }

func (d *Derivation) current() Revision {
	return Revision{Version: d.Version, Stages: d.Stages, Shuffle: d.Shuffle}
}

// divide returns the stages of the head and of the tail. A version from before the repartitioning has only a head.
func (r Revision) divide() (head, tail []Stage) {
	if r.Shuffle == nil {
		return r.Stages, nil
	}
	return r.Stages[:r.Shuffle.Stage:r.Shuffle.Stage], r.Stages[r.Shuffle.Stage:]
}

// updateShuffle sets the Shuffle of d, the new version of old, which is nil for a new derivation. current are the stages of old
// with their state names.
func (i *Image) updateShuffle(g *Grouping, old, d *Derivation, current []Stage) error {
	var was *Shuffle
	if old != nil {
		was, d.Strays, d.RuledOut, d.KeySchema = old.Shuffle, old.Strays, old.RuledOut, old.KeySchema
		d.PassesTime, d.KeyFormat, d.KeyField = old.PassesTime, old.KeyFormat, old.KeyField
	}
	if g == nil && was == nil {
		return nil
	}
	if err := g.check(d); err != nil {
		return err
	}
	inherited := inheritedState(old, d, current)
	if inherited == "" && len(d.Removed) == 0 {
		i.beginState(g, d)
	}
	if was == nil {
		switch {
		case inherited == "" && !i.spansPartitions(g, old, d):
			if d.Strays != StraysFound && len(d.Removed) == 0 { // a later version may continue the state of a removed stage
				g.resetStrays(d, i.Topic(d.Topic))
			}
			return nil
		case !i.spansPartitions(g, old, d), inherited != "" && g.WasSplit:
			return nil
		case inherited != "":
			return refuseRegrouping(d, inherited, "the partitions of topic "+d.Topic)
		}
		d.Removed = nil // their state is in other partitions
		return i.createShuffle(g.shuffle(), d)
	}
	d.Shuffle = new(*was)
	d.Shuffle.Stage, d.Shuffle.By, d.Shuffle.Head, d.Shuffle.Merged = g.Stage, g.By, d.Version, g.Merged
	if inherited == "" && g.Stateful && g.KeyValues != was.KeyValues {
		d.Shuffle.KeyValues, d.Removed = g.KeyValues, nil
	} else if inherited != "" && was.KeyValues && !g.KeyValues {
		return errcode.New(errcode.InvalidPipeline, "derivation %s: the state of stage %q needs a join that compares keys by value; "+
			"use the current module, or give each stateful stage a new id to start with empty state", d.Name, inherited)
	}
	switch {
	case was.By == GroupByPartition && inherited != "" && (!g.Regroups || g.WasSplit):
		d.Shuffle.By = was.By
	case g.By == was.By || i.Topic(was.Topic()).Partitions == 1:
	case inherited == "":
		d.Removed = nil
	case was.By == "":
		d.Shuffle.By = ""
	default:
		return refuseRegrouping(d, inherited, was.By)
	}
	d.reuseHead(old)
	return nil
}

// reuseHead gives d the Shuffle.Head of an earlier version that has the same head.
func (d *Derivation) reuseHead(old *Derivation) {
	head, _ := d.current().divide()
	for _, r := range old.Revisions() {
		if other, _ := r.divide(); r.Shuffle != nil && r.Shuffle.By == d.Shuffle.By && r.Shuffle.KeyValues == d.Shuffle.KeyValues &&
			SameStages(other, head) {
			d.Shuffle.Head = r.Shuffle.Head
		}
	}
}

// replayShuffle sets the Shuffle of d, which begins anew. Without g, it keeps the repartitioning that it has.
func (i *Image) replayShuffle(g *Grouping, old, d *Derivation) error {
	if g == nil && old.Shuffle == nil {
		return nil
	}
	if g == nil {
		g = &Grouping{Stage: old.Shuffle.Stage, By: old.Shuffle.By, Stateful: true, Regroups: true, Merged: old.Shuffle.Merged}
		g.KeyValues = old.Shuffle.KeyValues
		if g.Orders = old.Shuffle.Orders(d.Stages); g.By == GroupByPartition {
			g.By = GroupByKey
		}
	}
	d.Shuffle = nil
	if err := g.check(d); err != nil {
		return err
	}
	if i.beginState(g, d); i.spansPartitions(g, old, d) {
		shuffle := g.shuffle()
		if old.Shuffle != nil { // the new totals must replace the old ones in their partitions
			shuffle.Partitioner = old.Shuffle.Partitioner
		}
		return i.createShuffle(shuffle, d)
	}
	if d.Strays != StraysFound {
		g.resetStrays(d, i.Topic(d.Topic))
	}
	return nil
}

// beginState prepares a derivation that begins without state.
func (i *Image) beginState(g *Grouping, d *Derivation) {
	g.expectKeySchema(d)
	if g.Stateful && d.KeyFormat == "" && i.AgreedVersion() >= DefaultsVersion { // a replay keeps the format of its results
		d.KeyFormat = KeyFormatUnseen
	}
	d.PassesTime = d.PassesTime || g.Stateful && i.AgreedVersion() >= WindowsVersion
}

func (g *Grouping) shuffle() Shuffle {
	return Shuffle{Stage: g.Stage, By: g.By, Merged: g.Merged, KeyValues: g.KeyValues}
}

func (g *Grouping) check(d *Derivation) error {
	if g == nil || g.Stage < 0 || g.Stage > len(d.Stages) || g.Stage == len(d.Stages) && !g.Orders {
		return errcode.New(errcode.InvalidRequest, "derivation %s: the command does not say where to repartition; retry", d.Name)
	}
	return nil
}

// inheritedState returns the id of the first stage of d that continues a state, or "".
func inheritedState(old, d *Derivation, current []Stage) string {
	for _, s := range d.Stages {
		if old != nil && s.StateName != "" &&
			(slices.ContainsFunc(current, func(c Stage) bool { return c.StateName == s.StateName }) ||
				slices.ContainsFunc(old.Removed, func(r RemovedStage) bool { return r.StateName == s.StateName })) {
			return s.ID
		}
	}
	return ""
}

func refuseRegrouping(d *Derivation, stage, was string) error {
	return errcode.New(errcode.InvalidPipeline, "derivation %s: the state of stage %q is partitioned by %s, and the new stages "+
		"need another partitioning; give each stateful stage a new id to start with empty state, or set keeps_keys on "+
		"the earlier stages whose modules change no key",
		d.Name, stage, was)
}

// createShuffle gives d a tail and its topic, and sets ID and Head. The topic's replicas start on the brokers of a source's.
func (i *Image) createShuffle(shuffle Shuffle, d *Derivation) error {
	source := d.widestSource(i)
	shuffle.ID, shuffle.Head = i.nextDerived, d.Version
	d.Shuffle = &shuffle
	t := &Topic{
		ID: i.nextTopic, Name: d.Shuffle.Topic(), Partitions: source.Partitions, Replication: source.Replication, CreatedAt: d.UpdatedAt,
		Config: map[string]string{ // only the tail deletes records
			keyRetentionMs: "-1", keyRetentionBytes: "-1", keySegmentBytes: "33554432", keyMaxMessageBytes: strconv.Itoa(ShuffleMessageBytes),
		},
	}
	if shuffle.By == "" {
		t.Partitions = 1
	} else if shuffle.Gathers {
		t.Partitions = min(t.Partitions+1, MaxPartitions)
	}
	if err := i.checkNewName("topic", t.Name); err != nil {
		return err
	}
	for number := 0; number < int(t.Partitions) && len(source.Assignments) > 0; number++ {
		t.Assignments = append(t.Assignments, Assignment{Replicas: source.Assignments[number%len(source.Assignments)].Wanted()})
	}
	i.nextDerived++
	i.nextTopic++
	i.putTopic(t)
	return nil
}

// forgetShuffle removes the steps of a derivation from the index by id.
func (i *Image) forgetShuffle(d *Derivation) {
	for _, step := range d.Steps() {
		i.derivedByID = i.derivedByID.Without(step.ID)
	}
}

// validShuffle reports whether the shuffles of a derivation from a snapshot fit its stages and the topics.
func (i *Image) validShuffle(d *Derivation) bool {
	if slices.ContainsFunc(d.Inputs, func(in Input) bool { return i.Topic(in.Topic) == nil }) || d.OnRows() != (d.Rows != nil) {
		return false
	}
	return (d.Shuffle == nil || i.Topic(d.Shuffle.Topic()) != nil) && !slices.ContainsFunc(d.Revisions(), func(r Revision) bool {
		return r.Shuffle != nil && (r.Shuffle.Stage < 0 || r.Shuffle.Stage > len(r.Stages))
	})
}
