package transform

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// stopAge is how long a stop is reported after a read last met it. Retention may have deleted the record since.
const stopAge = 24 * time.Hour

const extrasMessage = "a view returns only the first of the records that a stage makes from one; split in a derivation"

// ViewStop is a record at which a view has stopped a read.
type ViewStop struct {
	Partition     int32
	Offset        int64
	At            time.Time
	Stage, Reason string
}

// ViewStops applies on_error=pause in a view. It is safe for concurrent use.
type ViewStops struct {
	skips []metadata.ViewSkip
	last  atomic.Pointer[ViewStop]
}

// Stops returns those of a view's pipeline.
func (p *Pipeline) Stops() *ViewStops { return &p.stops }

// Last returns the record at which the view has most recently stopped a read on this broker, or nil.
func (s *ViewStops) Last(now time.Time) *ViewStop {
	if stop := s.last.Load(); stop != nil && now.Sub(stop.At) < stopAge {
		return new(*stop)
	}
	return nil
}

// Acknowledge forgets the last stop.
func (s *ViewStops) Acknowledge() { s.last.Store(nil) }

// waiver returns the pipeline.Input.Waive of a run.
func (s *ViewStops) waiver(in *pipeline.Input) func(int) (string, bool) {
	if len(s.skips) == 0 {
		return nil
	}
	partition, base, records := in.Partition, in.BaseOffset, in.Records
	return func(source int) (string, bool) {
		return "", slices.Contains(s.skips, metadata.ViewSkip{Partition: partition, Offset: base + int64(records[source].OffsetDelta)})
	}
}

// note remembers the first stop of a run, and forgets a stop that the run has passed.
func (s *ViewStops) note(in *pipeline.Input, result *pipeline.Result) {
	offset := func(source int) int64 { return in.BaseOffset + int64(in.Records[source].OffsetDelta) }
	if f := firstPause(result, 0); f != nil {
		s.last.Store(&ViewStop{
			Partition: in.Partition, Offset: offset(f.Source), At: time.Now().UTC().Truncate(time.Millisecond),
			Stage: account.StageName(f), Reason: account.Clip(f.Message),
		})
	} else if last := s.last.Load(); last != nil && last.Partition == in.Partition && len(in.Records) > 0 &&
		offset(0) <= last.Offset && last.Offset <= offset(len(in.Records)-1) {
		s.last.CompareAndSwap(last, nil)
	}
}

// firstPause returns the pause of the earliest input record from an index on, or nil.
func firstPause(result *pipeline.Result, from int) (first *pipeline.Fault) {
	for i := range result.Faults {
		if f := &result.Faults[i]; f.Paused && f.Source >= from && (first == nil || f.Source < first.Source) {
			first = f
		}
	}
	return first
}

// stopError omits the module's message, which could quote what the view hides.
func (r Read) stopError(offset int64) error {
	if r.AdHoc {
		return errcode.New(errcode.InvalidRecord, "a module cannot process the record at offset %d of partition %d of %s; "+
			"continue at offset %d, or read a view whose stage has on_error=drop", offset, r.Partition, r.Name, offset+1).
			With("partition", r.Partition).With("offset", offset)
	}
	return errcode.New(errcode.InvalidRecord, "view %[1]s cannot process the record at offset %[2]d of partition %[3]d; the view's owner "+
		"must correct its stages, or run 'wasmill view skip %[1]s --partition %[3]d --offset %[2]d'", r.Name, offset, r.Partition).
		With("partition", r.Partition).With("offset", offset)
}

// IsViewStop reports whether a read has failed because a view cannot process a record. The error may be another broker's.
func IsViewStop(err *errcode.Error) bool {
	return err != nil && err.Code == errcode.InvalidRecord && err.Fields["offset"] != nil
}
