// Package rollout tries another version of a write pipeline out: the candidate. Either it takes a share of the records in
// place of the version in force, or it runs beside that one, on copies, and changes nothing; then the two are compared.
package rollout

import (
	"context"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Share says which records go through a candidate: some percent of them, or those of some partitions.
type Share struct {
	Percent    int
	Partitions []int32
}

// has reports whether a record is one of the percent. That depends on the record alone: so a key stays with one version, on
// every broker and when a producer repeats itself, and a larger percentage takes further keys to those that it had. Records
// without a key go by their value.
func (s Share) has(r *record.Record) bool {
	by := r.Key
	if by == nil {
		by = r.Value
	}
	return xxhash.Sum64(by)%100 < uint64(s.Percent)
}

// Takes reports whether the candidate gets a record of a partition.
func (s Share) Takes(partition int32, r *record.Record) bool {
	return s.has(r) || slices.Contains(s.Partitions, partition)
}

// Rollout is a version of a pipeline with its candidate. Run may be called from many goroutines.
type Rollout struct {
	active *pipeline.Pipeline // nil leaves all records as they are

	// Either:
	candidate *pipeline.Pipeline // that takes records
	share     Share
	// or:
	comparison *comparison
}

// Divide gives a share of the records to a candidate, which belongs to the rollout from then on; active does not, and may be
// nil for no stages. Close must be called.
func Divide(active, candidate *pipeline.Pipeline, share Share) *Rollout {
	return &Rollout{active: active, candidate: candidate, share: share}
}

// Compare runs a candidate on copies of the records, as far as it keeps up and the allowance suffices. load makes it, and is
// called again after a while when it fails; records are written meanwhile. active is as with Divide. Close must be called.
func Compare(active *pipeline.Pipeline, allowance *Allowance, load func(context.Context) (*pipeline.Pipeline, error)) *Rollout {
	return &Rollout{active: active, comparison: compare(allowance, load)}
}

// Status is what a candidate did since this broker loaded it.
type Status struct {
	Stats      []pipeline.Stats
	Failures   []pipeline.Failures
	Comparison *Comparison // nil when the candidate takes records
}

// Status is that of the candidate.
func (r *Rollout) Status() (s Status) {
	candidate := r.candidate
	if r.comparison != nil {
		s.Comparison, candidate = r.comparison.status(), r.comparison.candidate.Load()
	}
	if candidate != nil {
		s.Stats, s.Failures = candidate.Stats(), candidate.Failures()
	}
	return s
}

// Busy is pipeline.Pipeline's of the candidate, if it takes records.
func (r *Rollout) Busy() error {
	if r.candidate == nil {
		return nil
	}
	return r.candidate.Busy()
}

// DeadLetterTopics are those of the candidate, if it takes records.
func (r *Rollout) DeadLetterTopics() []string {
	if r.candidate == nil {
		return nil
	}
	return r.candidate.DeadLetterTopics()
}

// Run is as with pipeline.Pipeline. Stages of the candidate are numbered on behind those in force.
func (r *Rollout) Run(ctx context.Context, in pipeline.Input, out *pipeline.Result) error {
	switch {
	case r.share.Percent > 0:
		return pipeline.Split(ctx, in, out, [2]*pipeline.Pipeline{r.active, r.candidate}, r.share.has)
	case slices.Contains(r.share.Partitions, in.Partition):
		err := r.candidate.Run(ctx, in, out)
		out.Number(r.active)
		return err
	case r.active == nil:
		out.Pass(in.Records)
	default:
		if err := r.active.Run(ctx, in, out); err != nil {
			return err
		}
	}
	if r.comparison != nil && in.From == 0 { // a candidate cannot start in the middle of other stages
		r.comparison.offer(in, out)
	}
	return nil
}

// StageName is name@version of a stage as Run numbers them, or empty when there is none.
func (r *Rollout) StageName(i int) string {
	if n := r.active.StageCount(); i >= n && r.candidate != nil {
		return r.candidate.StageName(i - n)
	}
	return r.active.StageName(i)
}

// Close ends the comparison and frees the candidate. Idempotent.
func (r *Rollout) Close() {
	if r.comparison != nil {
		r.comparison.close()
		return
	}
	r.candidate.Close()
}
