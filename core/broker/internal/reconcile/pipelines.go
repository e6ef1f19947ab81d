package reconcile

import (
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/immutable"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// pipeline switches a topic's write pipeline in one step. One that cannot be loaded is put in force with its
// error: writes are refused until it can, never let through unchecked.
func (r *Reconciler) pipeline(next *catalog.Table, name string, image *metadata.Image) {
	t, m := next.Topics.Get(name), image.Pipeline(name)
	switch {
	case t == nil && m == nil: // both are gone
	case t == nil: // the topic could not be served yet
		r.unreconciled.Pipelines = append(r.unreconciled.Pipelines, name)
	case m == nil:
		t.Write.Clear()
		r.permitWrites(t, image.Version())
	case !current(t.Write.Current(), m.Version):
		p := r.loads.take(catalog.WriteSpec(name, metadata.Revision{
			Version: m.Version, Stages: m.Stages, Candidate: m.Candidate, AllWrites: m.AllWrites,
		}))
		if p == nil || p.Err() != nil {
			r.unreconciled.Pipelines = append(r.unreconciled.Pipelines, name)
		}
		if p != nil {
			t.Write.Replace(p)
			r.permitWrites(t, image.Version())
		}
	}
}

// current reports whether p is a version of a pipeline and can be run.
func current(p *transform.Pipeline, version uint64) bool {
	return p != nil && p.Version() == version && p.Err() == nil
}

// view makes a view anew.
func (r *Reconciler) view(next *catalog.Table, name string, image *metadata.Image) {
	m, old := image.View(name), next.Views.Get(name)
	if m == nil {
		next.Views = next.Views.Without(name)
		return
	}
	source := next.Topics.Get(m.Topic)
	if source == nil { // the topic could not be served yet
		r.unreconciled.Views = append(r.unreconciled.Views, name)
		return
	}
	if old != nil && old.Source == source && current(old.Read, m.Version) {
		return
	}
	p := r.loads.take(transform.Spec{
		Name: name, Version: m.Version, Place: abi.PlaceView, Topic: m.Topic, Output: name, Stages: m.Stages, Skips: m.Skips,
	})
	if p == nil || p.Err() != nil {
		r.unreconciled.Views = append(r.unreconciled.Views, name)
	}
	switch {
	case p != nil:
		if old != nil {
			old.Read.Ledger().HandOver(p.Ledger(), time.Now())
		}
		next.Views = next.Views.With(name, &catalog.View{Meta: m, Source: source, Read: p, Permit: r.viewPermit(m)})
	case old != nil && next.Topics.Get(old.Source.Name) != old.Source:
		next.Views = next.Views.Without(name)
	}
}

// retire gives up the views and topics that the new table does not have. Requests that use or wait for one look it up
// again.
func (r *Reconciler) retire(old, next *catalog.Table) {
	for _, s := range r.leaving {
		s.Permits.Retire()
	}
	for name := range immutable.Differing(old.Views, next.Views, func(a, b *catalog.View) bool { return a == b }) {
		if v := old.Views.Get(name); v != nil {
			v.Permit.Retire()
			v.Read.Release()
		}
	}
}
