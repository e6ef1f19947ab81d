package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// addTail merges the progress of a repartitioned derivation's tail into info, which has that of the head. The tail's must
// be the more recent, so that no record is between the two unseen. led of its partitions are reported by their leaders.
func addTail(info *api.Derivation, s *metadata.Shuffle, partitions, led int32, tail []api.DerivationProgress) {
	info.Repartition = &api.Repartition{Stage: s.Stage, By: s.By, Partitions: partitions}
	byNumber := map[int32]api.DerivationProgress{}
	for _, p := range tail {
		if byNumber[p.Partition] = p; p.Partition >= 0 {
			info.Repartition.Pending += max(p.Lag, 0)
		} else if !slices.Contains(info.Progress, p) {
			info.Progress = slices.Insert(info.Progress, 0, p)
		}
	}
	for i := range info.Progress {
		p := &info.Progress[i]
		if p.Partition < 0 {
			continue
		}
		t, known := byNumber[p.Partition%partitions]
		if last := byNumber[partitions-1]; 0 < s.Inherited && s.Inherited < partitions && p.Partition == 0 { // it has no source partition of its number
			t.Error = cmp.Or(t.Error, last.Error)
			if last.WaitingFor != "" && t.WaitingFor == "" {
				t.StreamTimeMS, t.WaitingFor = last.StreamTimeMS, last.WaitingFor
			}
		}
		p.Error, p.StreamTimeMS, p.WaitingFor = cmp.Or(p.Error, t.Error), t.StreamTimeMS, t.WaitingFor
		if !known && p.Error == "" && byNumber[-1].Error == "" { // that error is the cause, and a retry would not help
			p.Error = "the stages after the repartitioning do not report their progress; retry in a moment"
		}
	}
	if led < partitions { // the derivation is not known to have caught up
		info.Repartition.Pending = max(info.Repartition.Pending, 1)
	}
	spread(info.Progress, info.Repartition.Pending)
}

// spread counts pending records as unprocessed source records. Which source partition each came from is known only when
// it is read, so every partition that has forwarded anything gets a share.
func spread(progress []api.DerivationProgress, pending int64) {
	var begun []*api.DerivationProgress
	for i := range progress {
		if progress[i].NextOffset > 0 {
			begun = append(begun, &progress[i])
		}
	}
	slices.SortStableFunc(begun, func(a, b *api.DerivationProgress) int { return cmp.Compare(a.NextOffset, b.NextOffset) })
	for i, p := range begun {
		left := int64(len(begun) - i)
		share := min((pending+left-1)/left, p.NextOffset)
		p.NextOffset, p.Lag, pending = p.NextOffset-share, p.Lag+share, pending-share
	}
}

// drains decides when the replaced versions of repartitioned derivations are needed no longer. Only the Settler's
// goroutine uses it.
type drains struct {
	ends map[drainKey]map[int32]int64 // where the shuffle topic ended after the head had finished all replaced versions
}

type drainKey struct{ tail, version uint64 }

// settle combines what the steps of each derivation have finished.
func (ds *drains) settle(ctx context.Context, svc *Derivations, steps []metadata.SettleDerivation) (settled []metadata.SettleDerivation) {
	image, known := svc.Meta.Image(), ds.ends
	ds.ends = map[drainKey]map[int32]int64{}
	for _, s := range steps {
		step := image.DerivationByID(s.ID)
		if step == nil || step.ID != step.Declared().ID {
			continue
		}
		d := step.Declared()
		if step.Step == nil {
			settled = append(settled, s)
			continue
		}
		var reported bool
		if s.Keep, reported = keptBySteps(d, steps); !reported {
			continue
		}
		if slices.ContainsFunc(d.Retired, func(r metadata.Revision) bool { return r.Shuffle != nil && r.Shuffle.Head != d.Shuffle.Head }) {
			key := drainKey{d.Shuffle.ID, d.Version}
			if ds.ends[key] = known[key]; len(s.Keep) > 0 || !ds.drained(ctx, svc, d, key) {
				continue
			}
		}
		if slices.ContainsFunc(d.Retired, s.Settles) {
			settled = append(settled, s)
		}
	}
	return settled
}

// keptBySteps returns the replaced versions that any step of a derivation needs, and false unless all run the current one.
func keptBySteps(d *metadata.Derivation, reports []metadata.SettleDerivation) (keep []uint64, _ bool) {
	for _, step := range d.Steps() {
		at := slices.IndexFunc(reports, func(r metadata.SettleDerivation) bool { return r.ID == step.ID && r.Version == d.Version })
		if at < 0 {
			return nil, false
		}
		keep = append(keep, reports[at].Keep...)
	}
	return keep, true
}

// drained reports whether the tail has deleted the records that replaced heads have written.
func (ds *drains) drained(ctx context.Context, svc *Derivations, d *metadata.Derivation, key drainKey) bool {
	if ds.ends[key] == nil {
		tail, _ := svc.derivedOf(ctx, d.Shuffle.ID)
		ends := map[int32]int64{}
		for _, p := range slices.DeleteFunc(tail.progress, func(p derive.Progress) bool { return !p.Led }) {
			ends[p.Partition] = p.NextOffset + p.Lag
		}
		if t := svc.Meta.Image().Topic(d.Shuffle.Topic()); t == nil || len(ends) < int(t.Partitions) {
			return false
		}
		ds.ends[key] = ends
	}
	t, err := svc.Topics.Topic(ctx, d.Shuffle.Topic())
	return err == nil && !slices.ContainsFunc(t.State, func(p api.PartitionState) bool { return p.LogStartOffset < ds.ends[key][p.Partition] })
}
