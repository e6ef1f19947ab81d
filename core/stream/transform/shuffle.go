package transform

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// part returns the range of the stages that are loaded.
func (s Spec) part() (from, to int) {
	switch {
	case s.Shuffle == nil:
		return 0, len(s.Stages)
	case s.Tail:
		return s.Shuffle.Stage, len(s.Stages)
	}
	return 0, s.Shuffle.Stage
}

// Partitioning says how the pipeline of a derivation distributes records.
type Partitioning struct {
	// Output is the topic of the records that the pipeline does not route.
	Output string
	// Head is metadata.Shuffle.Head, or 0 unless the pipeline is a step of a repartitioned derivation.
	Head uint64
	// Rows is Spec.Rows. Only KeepsPlaces, CountsKeys, ComparesKeys and the fields about the shuffle are set with it.
	Rows bool
	// Rekeys and Aggregates say that a stage has the role builtin.SetsKeys or builtin.Aggregates.
	Rekeys, Aggregates bool
	// JoinSpan is the interval and grace period of the built-in plugin join, in ms.
	JoinSpan int64
	// OwnModule says that a stage is no built-in plugin, and OwnState that such a stage is stateful.
	OwnModule, OwnState bool
	// HidesOldKeys says that the old key of a tombstone could show data that the stages mask.
	HidesOldKeys bool
	// CountsKeys and ComparesKeys are the results of those functions of package shuffle.
	CountsKeys, ComparesKeys bool
	// KeepsPlaces and UsesTime are the results of those functions of package shuffle.
	KeepsPlaces, UsesTime bool
	// OnlyClosedWindows says that the first stateful stage emits nothing before stream time closes a window.
	OnlyClosedWindows bool
	// Orders and Merged are as in metadata.Grouping. BareTail says that the tail has no stages.
	Orders, Merged, BareTail bool
	ByPartition              bool  // stands for metadata.GroupByPartition
	Inherited                int32 // as in metadata.Shuffle
	gathers                  bool  // as in metadata.Shuffle
	// ForeignKeys says that the groups are the keys of the source, in the partitions of another partitioner than the broker's.
	ForeignKeys bool
	partitioner metadata.Partitioners // as in metadata.Shuffle

	joinsKeys bool                                 // a join takes the records by their keys
	selector  *shuffle.Selector                    // nil unless Output is a shuffle topic
	newCodec  func(context.Context) pipeline.Codec // of the stage that groups; it or its result is nil if that gets values as they are
}

// Partitioning returns nil unless the pipeline is a loaded one of a derivation.
func (p *Pipeline) Partitioning() *Partitioning { return p.partitioning }

// Shuffles reports whether the output is a shuffle topic.
func (p *Partitioning) Shuffles() bool { return p.selector != nil }

func (l *Loader) partitioningOf(ctx context.Context, spec Spec, all steps) (_ *Partitioning, err error) {
	if spec.Place != abi.PlaceDerivation {
		return nil, nil
	}
	stages := shuffleStages(all)
	p := &Partitioning{Output: spec.Output, Rekeys: shuffle.Has(stages, builtin.SetsKeys), Aggregates: shuffle.Has(stages, builtin.Aggregates)}
	p.HidesOldKeys, p.ComparesKeys = all.hidesOldKeys(), shuffle.ComparesKeys(stages)
	p.UsesTime, p.OwnModule = shuffle.UsesTime(stages), shuffle.Has(stages, builtin.Unknown)
	p.OwnState = slices.ContainsFunc(stages, func(s shuffle.Stage) bool { return s.Stateful && s.Is(builtin.Unknown) })
	p.KeepsPlaces = shuffle.KeepsPlaces(stages) && len(spec.Inputs) == 0
	p.JoinSpan = all.joinSpan()
	if i := slices.IndexFunc(stages, func(s shuffle.Stage) bool { return s.Stateful }); i >= 0 {
		p.OnlyClosedWindows = all[i].timing().OnlyTimers
	}
	if p.CountsKeys = shuffle.CountsKeys(stages); spec.Rows { // package rows has its own rules for keys, and none for time
		keepsPlaces := spec.Shuffle == nil && shuffle.KeepKeys(stages) && !p.Aggregates
		p = &Partitioning{Output: spec.Output, Rows: true, KeepsPlaces: keepsPlaces, CountsKeys: p.CountsKeys}
		p.ComparesKeys = !spec.Tail // the spellings of a key are one row
	}
	if spec.Shuffle == nil {
		return p, nil
	}
	by := spec.Shuffle.By
	if p.ByPartition = by == metadata.GroupByPartition; p.ByPartition {
		by = metadata.GroupByKey
	} else if by == metadata.GroupByInputs {
		by, p.joinsKeys = cmp.Or(spec.input().Key, metadata.GroupByKey), spec.input().Key == ""
	}
	p.Orders, p.Merged, p.BareTail = spec.Shuffle.Orders(spec.Stages), spec.Shuffle.Merged, spec.Shuffle.Stage == len(spec.Stages)
	p.Orders = p.Orders && !p.Rows || p.Rekeys && shuffle.Has(stages, builtin.Deduplicates) && shuffle.PassesRows(stages)
	p.Inherited, p.gathers, p.partitioner = spec.Shuffle.Inherited, spec.Shuffle.Gathers, spec.Shuffle.Partitioner
	p.ForeignKeys = p.partitioner != 0 && by == metadata.GroupByKey && (p.CountsKeys || p.OwnState)
	if p.Head = spec.Shuffle.Head; spec.Tail {
		return p, nil
	}
	p.Output = spec.Shuffle.Topic()
	if p.selector, err = shuffle.NewSelector(by); err != nil {
		return nil, errcode.New(errcode.InvalidPipeline, "%s: %w", spec.Name, err)
	}
	p.selector.KeyValues = spec.Shuffle.KeyValues
	if !p.selector.ReadsValue() && !p.joinsKeys {
		return p, nil
	}
	grouping := pipeline.StageSpec{Hash: all[spec.Shuffle.Stage].sha256}
	l.setInputCodecs(ctx, spec, all, spec.Shuffle.Stage, &grouping)
	p.newCodec = anyCodec(grouping)
	return p, nil
}

// ShuffleStages identifies the built-in plugins among resolved stages. A stage counts as stateful if it has a state name.
func (l *Loader) ShuffleStages(ctx context.Context, image *metadata.Image, stages []metadata.Stage) ([]shuffle.Stage, error) {
	all, err := l.describeAll(ctx, image, stages)
	return shuffleStages(all), err
}

func shuffleStages(all steps) []shuffle.Stage {
	stages := make([]shuffle.Stage, len(all))
	for i, s := range all {
		stages[i] = shuffle.Stage{Traits: s.stored, Stateful: s.StateName != "", KeepsKeys: s.KeepsKeys, GetsRows: s.GetsRows, KeyValues: s.keyValues}
	}
	return stages
}

// joinsKeyValues reports whether a join compares keys by value. One that continues older state compares their spellings.
func (s Spec) joinsKeyValues(join step) bool {
	return join.keyValues && (s.Shuffle == nil || s.Shuffle.KeyValues)
}

// decodedKey returns a key as a join gets it. codec may be nil.
func decodedKey(codec pipeline.Codec, key []byte) ([]byte, error) {
	keys, ok := codec.(interface {
		DecodeKey(dst, key []byte) ([]byte, bool, error)
	})
	if ok {
		if text, decoded, err := keys.DecodeKey(nil, key); decoded || err != nil {
			return text, err
		}
	}
	return key, nil
}

// Assign sets the Partition of each record that goes from a source partition to the shuffle topic. A record that cannot be
// decoded gets that of the empty group, where the stage fails on it. The error is never a record's fault.
// keys is pipeline.State.Keys.
func (p *Partitioning) Assign(ctx context.Context, records []pipeline.Emitted, keys map[string][]byte, source, partitions int32) error {
	var codec pipeline.Codec
	if p.newCodec != nil && partitions > 1 {
		if codec = p.newCodec(metered(ctx)); codec != nil {
			defer codec.Close()
		}
	}
	passer, _ := codec.(interface{ PassesInput(value []byte) bool })
	var decoded []byte
	for i := range records {
		e := &records[i]
		key, value := e.Key, e.Value
		if compared, found := keys[string(key)]; found {
			key = compared
		}
		var err error
		if p.joinsKeys {
			if key, err = decodedKey(codec, key); !p.selector.KeyValues {
				key = shuffle.JoinGroup(key)
			}
		} else if codec != nil && value != nil && (passer == nil || !passer.PassesInput(value)) {
			decoded, err = codec.Decode(decoded[:0], value)
			value = decoded
		}
		if err != nil {
			if errors.As(err, new(*pipeline.AbortError)) {
				return runError(err)
			}
			value = nil
		}
		if p.Inherited == 0 {
			e.Partition = p.selector.Partition(p.partitioner, key, value, partitions)
		} else if group := p.selector.Group(key, value); len(group) == 0 && (p.gathers || !p.ByPartition) {
			e.Partition = partitions - 1
		} else if p.ByPartition {
			e.Partition = source % p.Inherited
		} else {
			e.Partition = shuffle.PartitionBy(p.partitioner, group, p.Inherited)
		}
	}
	return nil
}
