package metadata

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// maxFormerWriters bounds the former writers with one Output. The oldest are dropped.
const maxFormerWriters = 64

// StageHistory is what stages need to know of the past to follow fields. It is kept from FlowVersion, and never
// changes once it belongs to an image.
type StageHistory struct {
	// Configured has the time at which a stage got its configuration, by resource and stageDigest. It lacks the stages
	// for which that is the resource's UpdatedAt.
	Configured map[string]map[string]time.Time `json:"configured,omitempty"`
	// Writers are oldest first.
	Writers []FormerWriter `json:"writers,omitempty"`
	// Tables are the topics that a stage has read by key, and that the stage's resource no longer reads. They are sorted.
	Tables []TopicID `json:"tables,omitempty"`
}

// FormerWriter is a deleted or replaced version of a derivation or write pipeline, whose records may still be stored.
type FormerWriter struct {
	// Input equals Output for a write pipeline.
	Input  TopicSubject `json:"input"`
	Output TopicID      `json:"output"`
	// Others got its routed records and dead letters.
	Others    []TopicID     `json:"others,omitempty"`
	AllWrites bool          `json:"all_writes,omitempty"`
	Stages    []FormerStage `json:"stages"`
	// InputName is the name of Input in a derivation with several, which has a FormerWriter for each. It needs InputsVersion.
	InputName string `json:"input_name,omitempty"`
}

// IsPipeline reports whether w was a write pipeline.
func (w *FormerWriter) IsPipeline() bool { return w.Input.ID == w.Output }

// FormerStage has the parts of a Stage that say where it puts fields.
type FormerStage struct {
	SHA256   string          `json:"sha256"`
	Config   json.RawMessage `json:"config,omitempty"` // see ShapeOf
	Encode   string          `json:"encode,omitempty"`
	SchemaID int             `json:"schema_id,omitempty"`
	Tables   []TopicSubject  `json:"tables,omitempty"`
}

// TopicSubject is a topic, which may have been deleted, and the subject of its values.
type TopicSubject struct {
	ID      TopicID `json:"id"`
	Subject string  `json:"subject"`
}

func subjectOf(t *Topic) TopicSubject {
	if t == nil {
		return TopicSubject{}
	}
	return TopicSubject{t.ID, cmp.Or(strings.TrimSpace(t.Config[keyValueSubject]), t.Name+"-value")}
}

// shapeSettings are the settings with which built-in plugins move or replace fields.
var shapeSettings = []string{
	"envelope", "field", "fields", "flatten", "hash", "into", "keep_parent", "logical_types", "mask", "on_invalid", "on_missing", "remove",
	"set", "value", "first", "last", "top_records",
}

// decodesToJSON reports whether a stage can turn parts of values with a schema into plain JSON. The plugin aggregate needs no
// encode for that.
func (s Stage) decodesToJSON() bool {
	if !s.Decode || s.Encode != "" || !s.hasState() {
		return s.EncodesJSON()
	}
	var copies struct {
		First, Last any
		Top         any `json:"top_records"`
	}
	_ = json.Unmarshal(s.Config, &copies) // any other JSON has no settings
	return copies.First != nil || copies.Last != nil || copies.Top != nil
}

// ShapeOf returns a stage's configuration without the settings that move no field. Those can be large or secret.
func ShapeOf(config json.RawMessage) json.RawMessage {
	var settings map[string]json.RawMessage
	_ = json.Unmarshal(config, &settings) // any other JSON has no settings
	maps.DeleteFunc(settings, func(name string, _ json.RawMessage) bool { return !slices.Contains(shapeSettings, name) })
	if len(settings) == 0 {
		return nil
	}
	shape, _ := json.Marshal(settings) // it has been read as JSON
	return shape
}

func stageDigest(s Stage) string {
	sum := sha256.Sum256(append([]byte(s.Module+"\n"), s.Config...))
	return fmt.Sprintf("%x", sum[:8])
}

// FormerWriters returns the former writers, which the caller must not change.
func (i *Image) FormerWriters() []FormerWriter { return i.storedHistory().Writers }

// FormerTables returns StageHistory.Tables, which the caller must not change.
func (i *Image) FormerTables() []TopicID { return i.storedHistory().Tables }

func (i *Image) storedHistory() StageHistory {
	if i.history == nil {
		return StageHistory{}
	}
	return *i.history
}

// ConfiguredAt returns since when a pipeline, view or derivation has had a stage with this module name and configuration.
// It returns the zero time if it has none.
func (i *Image) ConfiguredAt(n flow.Node, s Stage) time.Time {
	stages, updated := i.stagesOf(n)
	digest := stageDigest(s)
	if !slices.ContainsFunc(stages, func(other Stage) bool { return stageDigest(other) == digest }) {
		return time.Time{}
	}
	if at, ok := i.storedHistory().Configured[n.String()][digest]; ok {
		return at
	}
	return updated
}

func (i *Image) stagesOf(n flow.Node) (stages []Stage, updated time.Time) {
	if p := i.Pipeline(n.Name); p != nil && n.Kind == flow.Pipeline {
		if p.Candidate != nil {
			stages = p.Candidate.Stages
		}
		return slices.Concat(p.Stages, stages), p.UpdatedAt
	}
	if v := i.View(n.Name); v != nil && n.Kind == flow.View {
		return v.Stages, v.UpdatedAt
	}
	if d := i.Derivation(n.Name); d != nil && n.Kind == flow.Derivation {
		for _, r := range d.Retired {
			stages = append(stages, r.Stages...)
		}
		if d.Rebuild != nil {
			stages = append(stages, d.Rebuild.Copy.Stages...)
		}
		return append(stages, d.Stages...), d.UpdatedAt
	}
	return nil, time.Time{}
}

// writersOf describes the versions of a pipeline or derivation that take records. It leaves out Others.
func (image *Image) writersOf(n flow.Node) (all []FormerWriter) {
	add := func(input, output string, stages []Stage, allWrites bool) {
		w := FormerWriter{Input: subjectOf(image.Topic(input)), Output: subjectOf(image.Topic(output)).ID, AllWrites: allWrites}
		for _, s := range stages {
			former := FormerStage{Config: ShapeOf(s.Config), Encode: s.Encode, SchemaID: s.SchemaID}
			if s.Encode == "" && s.decodesToJSON() {
				former.Encode = EncodeJSON
			}
			if m := image.Module(s.Module, s.Version); m != nil {
				former.SHA256 = m.SHA256
			}
			for _, table := range s.Tables {
				former.Tables = append(former.Tables, subjectOf(image.Topic(table)))
			}
			w.Stages = append(w.Stages, former)
		}
		if w.Stages != nil {
			all = append(all, w)
		}
	}
	if p := image.Pipeline(n.Name); p != nil && n.Kind == flow.Pipeline {
		add(p.Topic, p.Topic, p.Stages, p.AllWrites)
		if p.Candidate.TakesRecords() {
			add(p.Topic, p.Topic, p.Candidate.Stages, p.AllWrites)
		}
	} else if d := image.Derivation(n.Name); d != nil && n.Kind == flow.Derivation {
		for _, topic := range d.Sources() {
			add(topic, d.Output, d.Stages, false)
		}
		for i, in := range d.Inputs {
			all[i].InputName = in.Topic
		}
	}
	return all
}

// othersOf returns the topics that a resource routes records to, or writes dead letters to.
func (i *Image) othersOf(n flow.Node) (ids []TopicID) {
	b := flowBuilder{Builder: new(flow.Builder), image: i}
	if p := i.Pipeline(n.Name); p != nil && n.Kind == flow.Pipeline {
		b.addPipeline(p)
	} else if d := i.Derivation(n.Name); d != nil && n.Kind == flow.Derivation {
		b.addDerivation(d)
	}
	for _, e := range b.Declared(i.TopicsWithPrefix) {
		if t := i.Topic(e.To.Name); t != nil && e.Writes() && e.Kind != flow.Records {
			ids = append(ids, t.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// unconverted is the last image in which MakesPlainJSON has found no resource that converts. Each command of a deployment
// asks again, and then searches only what differs.
var unconverted atomic.Pointer[Image]

// MakesPlainJSON reports whether a pipeline or derivation can turn values with a schema into plain JSON, or once could.
// That includes those in the sources of links, if they have reported aliases.
func (i *Image) MakesPlainJSON() bool {
	converts := func(s Stage) bool { return s.decodesToJSON() || len(s.Tables) > 0 }
	known := cmp.Or(unconverted.Load(), &Image{})
	for name := range immutable.Differing(i.derivations, known.derivations, same) {
		if d := i.Derivation(name); d != nil && (slices.ContainsFunc(d.Stages, converts) || len(d.Inputs) > 0) { // a join needs no encode
			return true
		}
	}
	for name := range immutable.Differing(i.pipelines, known.pipelines, same) {
		if stages, _ := i.stagesOf(flow.Pipeline.Named(name)); slices.ContainsFunc(stages, converts) {
			return true
		}
	}
	for name := range immutable.Differing(i.topics, known.topics, same) {
		if t := i.Topic(name); t != nil && t.Aliases != nil {
			return true
		}
	}
	unconverted.Store(&Image{derivations: i.derivations, pipelines: i.pipelines, topics: i.topics})
	return i.FormerWriters() != nil
}

// historyAfter returns the history of next, which one command has made from the receiver's image.
func (old *Image) historyAfter(next *Image) *StageHistory {
	if next.agreed < FlowVersion {
		return nil
	}
	var changed []flow.Node
	for name := range immutable.Differing(old.pipelines, next.pipelines, same) {
		changed = append(changed, flow.Pipeline.Named(name))
	}
	for name := range immutable.Differing(old.views, next.views, same) {
		changed = append(changed, flow.View.Named(name))
	}
	for name := range immutable.Differing(old.derivations, next.derivations, same) {
		changed = append(changed, flow.Derivation.Named(name))
	}
	deletesTopic := next.topics.Len()-old.topics.Len() < int(next.nextTopic-old.nextTopic)
	if changed == nil && !deletesTopic {
		return old.history
	}
	slices.SortFunc(changed, func(a, b flow.Node) int { return strings.Compare(a.String(), b.String()) })
	kept := StageHistory{Configured: map[string]map[string]time.Time{}}
	maps.Copy(kept.Configured, old.storedHistory().Configured)
	kept.Writers, kept.Tables = slices.Clone(old.FormerWriters()), slices.Clone(old.storedHistory().Tables)
	for _, n := range changed {
		kept.keepTimes(n, old, next)
		kept.keepWriters(n, old, next)
		kept.keepTables(n, old, next)
	}
	kept.dropUnread(next)
	slices.Sort(kept.Tables)
	kept.Tables = slices.DeleteFunc(slices.Compact(kept.Tables), func(id TopicID) bool { return next.TopicByID(id) == nil })
	if len(kept.Tables) == 0 {
		kept.Tables = nil
	}
	if len(kept.Configured) == 0 {
		kept.Configured = nil
	}
	if kept.Configured == nil && kept.Writers == nil && kept.Tables == nil {
		return nil
	}
	return &kept
}

func (h *StageHistory) keepTimes(n flow.Node, before, after *Image) {
	stages, updated := after.stagesOf(n)
	times := map[string]time.Time{}
	for _, s := range stages {
		if at := before.ConfiguredAt(n, s); !at.IsZero() && !at.Equal(updated) {
			times[stageDigest(s)] = at
		}
	}
	if h.Configured[n.String()] = times; len(times) == 0 {
		delete(h.Configured, n.String())
	}
}

func (h *StageHistory) keepTables(n flow.Node, before, after *Image) {
	stages, _ := before.stagesOf(n)
	now, _ := after.stagesOf(n)
	for _, s := range stages {
		for _, table := range s.Tables {
			if !(user{stages: now}).readsTable(table) {
				h.Tables = append(h.Tables, subjectOf(before.Topic(table)).ID)
			}
		}
	}
}

func (h *StageHistory) keepWriters(n flow.Node, before, after *Image) {
	old, current := before.writersOf(n), after.writersOf(n)
	stages, _ := before.stagesOf(n)
	now, _ := after.stagesOf(n)
	if old == nil || reflect.DeepEqual(old, current) && reflect.DeepEqual(stages, now) || !before.MakesPlainJSON() {
		return
	}
	others, kept := before.othersOf(n), after.othersOf(n)
	losesRoute := slices.ContainsFunc(others, func(id TopicID) bool { return !slices.Contains(kept, id) })
	for _, w := range old {
		equal := func(other FormerWriter) bool { return reflect.DeepEqual(other, w) }
		if !losesRoute && slices.ContainsFunc(current, equal) {
			continue
		}
		w.Others = others
		h.Writers = append(slices.DeleteFunc(h.Writers, equal), w)
		count := 0
		for i, other := range slices.Backward(h.Writers) {
			if other.Output != w.Output {
				continue
			}
			if count++; count > maxFormerWriters {
				h.Writers = slices.Delete(h.Writers, i, i+1)
				break
			}
		}
	}
}

// dropUnread removes the writers whose records have reached no topic that still exists.
func (h *StageHistory) dropUnread(image *Image) {
	read, needed := map[TopicID]bool{}, make([]bool, len(h.Writers))
	matters := func(id TopicID) bool { return read[id] || image.TopicByID(id) != nil }
	for found := true; found; {
		found = false
		for i, w := range h.Writers {
			if needed[i] || !matters(w.Output) && !slices.ContainsFunc(w.Others, matters) {
				continue
			}
			needed[i], found, read[w.Input.ID] = true, true, true
			for _, s := range w.Stages {
				for _, table := range s.Tables {
					read[table.ID] = true
				}
			}
		}
	}
	var kept []FormerWriter
	for i, w := range h.Writers {
		if needed[i] {
			kept = append(kept, w)
		}
	}
	h.Writers = kept
}
