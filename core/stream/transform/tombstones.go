package transform

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// followsTombstones reports whether a stage is a rekey or compute that must read the old key to give each tombstone the key of its row.
func (s step) followsTombstones() bool {
	return s.KeyFromRow && (s.Tombstones == "" || s.Tombstones == builtin.TombstonesRekey)
}

// hidesOldKeys reports whether the stages mask data and replace the keys of rows. The old key of a tombstone could then show
// what they mask, unless that stage searches keys, or the user has had keys hashed.
func (all steps) hidesOldKeys() bool {
	has := func(test func(step) bool) bool { return slices.ContainsFunc(all, test) }
	return has(func(s step) bool { return s.followsTombstones() && !s.earlyRekey }) &&
		has(func(s step) bool { return s.Is(builtin.Redacts) && !s.HashesKeys }) &&
		!has(func(s step) bool { return s.HashesKeys && !s.needsSecret })
}

// checkTombstones returns the pipeline.StageSpec.CheckRekey of the stage at an index. A write pipeline or view does not remember
// whether rows keep their keys, so it fails every tombstone whose old key could leave a row behind or show masked data.
func (l *Loader) checkTombstones(spec Spec, all steps, index int) func(context.Context, pipeline.Rekeying) error {
	hides, early := all.hidesOldKeys(), all[index].earlyRekey
	if !all[index].followsTombstones() || spec.Place == abi.PlaceDerivation || spec.Place == abi.PlaceView && !hides {
		return nil
	}
	type answer struct {
		image   *metadata.Image
		reaches bool
	}
	var last atomic.Pointer[answer]
	reachesTable := func(ctx context.Context) bool {
		a := last.Load()
		if image := l.Image(); a == nil || a.image != image {
			placement := Placement{Loader: l, Image: image, Graph: flows.Of(image)}
			a = &answer{image, placement.ReachesTable(ctx, flow.Pipeline.Named(spec.Topic), flow.Topic.Named(spec.Topic))}
			last.Store(a)
		}
		return a.reaches
	}
	return func(ctx context.Context, r pipeline.Rekeying) error {
		switch key := r.Old.Key; {
		case r.Old.Value != nil || key == nil || !bytes.Equal(key, r.New.Key):
		case early && !bytes.HasPrefix(key, []byte("{")): // its producers may rely on the default
		case hides || reachesTable(ctx):
			return serde.ErrUnknownKey
		}
		return nil
	}
}

// tombstones says where the old key of a tombstone has the fields from which the stage at an index makes keys. The fields of a
// key are taken to be those of the row that the pipeline gets. It returns nil for a stage that does not use them.
func (all steps) tombstones(index int) *serde.Tombstones {
	s := all[index]
	if !s.followsTombstones() {
		return nil
	}
	t := &serde.Tombstones{Always: slices.ContainsFunc(all[:index], func(s step) bool { return s.Decodes() })}
	for _, path := range s.KeyPaths {
		field := all[:index].keyField(path.Readings)
		if field.From == nil && s.Tombstones == builtin.TombstonesRekey { // the user vouches for the earlier stages
			field = serde.KeyField{From: path.Readings}
		}
		field.To = path.Readings[len(path.Readings)-1]
		t.Always = t.Always || field.Cast || !slices.EqualFunc(field.From, path.Readings, slices.Equal)
		t.Fields = append(t.Fields, field)
	}
	return t
}

// keyField traces a field of the stages' output to the row that they get. The result is empty if they may change its value.
func (all steps) keyField(readings [][]string) serde.KeyField {
	field := serde.KeyField{From: readings}
	var envelopes [][]string // the paths of the row, if the stages get it in an envelope
	for _, s := range slices.Backward(all) {
		splitsRow := s.Is(builtin.Splits) && (s.Value.Relocates() || len(s.Paths) == 0) // one tombstone cannot delete all elements
		if s.Value.Guessed || splitsRow || s.Is(builtin.Searches) {
			return serde.KeyField{}
		}
		from, replaced := s.Value.Origins(field.From)
		if replaced && !s.Is(builtin.Casts) {
			return serde.KeyField{}
		}
		field.From, field.Cast = from, field.Cast || replaced
		envelopes = append(envelopes, s.Envelopes...)
	}
	if envelopes != nil {
		var inRow [][]string
		for _, keys := range field.From {
			if at := slices.IndexFunc(envelopes, func(e []string) bool { return len(keys) > len(e) && slices.Equal(keys[:len(e)], e) }); at >= 0 {
				keys = keys[len(envelopes[at]):]
			}
			if !slices.ContainsFunc(inRow, func(other []string) bool { return slices.Equal(other, keys) }) {
				inRow = append(inRow, keys)
			}
		}
		field.From = inRow
	}
	return field
}
