package transform

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// formerWriters continues at the deleted and replaced writers of a topic, whose records it may still have. With stored, that
// includes its own write pipelines.
func (w *originWalk) formerWriters(id metadata.TopicID, stored bool, end position) {
	writers := w.image.FormerWriters()
	for i := range writers {
		f := &writers[i]
		isOutput := f.Output == id && !slices.Contains(f.Others, id)
		if !isOutput && !slices.Contains(f.Others, id) || f.IsPipeline() && f.Output == id && !stored || slices.Contains(end.former, f) {
			continue
		}
		at := end
		at.former = append(slices.Clip(end.former), f)
		leaving(w.describeFormer(f), isOutput, at, func(stage int, at position) {
			for _, table := range f.Stages[stage].Tables {
				w.formerTopic(table, at)
			}
		}, func(at position) { w.formerInput(f, at) })
	}
}

func (w *originWalk) describeFormer(f *metadata.FormerWriter) steps {
	all := make(steps, len(f.Stages))
	for i, s := range f.Stages {
		name, err := w.loader.Builtin(w.ctx, s.SHA256) // a module that has been deleted is not recognized with signatures
		if err != nil && w.ctx.Err() != nil {
			w.err = err
		}
		all[i] = step{Stage: &metadata.Stage{Encode: s.Encode, SchemaID: s.SchemaID}, Traits: *builtin.Describe(name, s.Config)}
	}
	return all.forInput(metadata.Input{Topic: f.InputName})
}

// formerTopic continues at the records of a topic that may have been deleted.
func (w *originWalk) formerTopic(t metadata.TopicSubject, at position) {
	if current := w.image.TopicByID(t.ID); current != nil {
		w.topic(current.Name, at)
	} else if w.arrive(t, t.Subject, &at) {
		w.formerWriters(t.ID, true, at)
	}
}

// formerInput continues at the records that entered a former writer.
func (w *originWalk) formerInput(f *metadata.FormerWriter, at position) {
	if !f.IsPipeline() {
		w.formerTopic(f.Input, at)
		return
	}
	type entrance struct {
		metadata.TopicSubject
		allWrites bool
	}
	if !w.arrive(entrance{f.Input, f.AllWrites}, f.Input.Subject, &at) || !f.AllWrites {
		return
	}
	w.formerWriters(f.Output, false, at)
	if t := w.image.TopicByID(f.Output); t != nil {
		own := flow.Pipeline.Named(t.Name)
		edges := slices.Concat(w.graph.Into(flow.Topic.Named(t.Name)), w.graph.Into(own))
		w.writers(slices.DeleteFunc(edges, func(e flow.Edge) bool { return e.From == own }), at)
	}
}
