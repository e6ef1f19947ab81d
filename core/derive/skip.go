package derive

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/internal/transforms/account"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Pause is the source record at which on_error=pause has stopped a derivation.
type Pause struct {
	Topic     string // only if the derivation has several inputs
	Partition int32
	Offset    int64
	// InStage is false if the repartitioning has refused the record. No stage could then resume a dead letter.
	InStage bool
}

// pausePrefix matches how pauseFor begins a reason. That is a stored format, the same since format version 10: the metadata
// has nothing else on a pause, so that a bad record never raises the version. No text of a module precedes its end.
var pausePrefix = regexp.MustCompile(
	`^paused: partition (\d+)(?: of ([\w.-]+))?: stage \d+ \((\S+) (?:failed on|rejected) the record at offset (\d+): `)

// PauseOf returns false unless a derivation has paused itself at a record.
func PauseOf(d *metadata.Derivation) (Pause, bool) {
	match := pausePrefix.FindStringSubmatch(d.Halted)
	if match == nil {
		return Pause{}, false
	}
	partition, err := strconv.ParseInt(match[1], 10, 32)
	if err != nil {
		return Pause{}, false
	}
	offset, err := strconv.ParseInt(match[4], 10, 64)
	inStage := !strings.HasPrefix(match[3], "repartitioning)")
	return Pause{Topic: match[2], Partition: int32(partition), Offset: offset, InStage: inStage}, err == nil
}

// skips applies the metadata.Skip values of a derivation to the batch at hand. They name records of the declared source, so one
// skip covers the head, the tail, and all parts of a split record.
type skips struct {
	*stretch
	base int64 // offset of the batch
}

// waive implements pipeline.Input.Waive.
func (s skips) waive(source int) (deadLetterTopic string, waived bool) {
	if s.meta.IsTail() && len(s.envelopes) == 0 { // a tick
		return "", false
	}
	p := s.positionOf(source, s.base+int64(s.source[source].OffsetDelta))
	at := slices.IndexFunc(s.meta.Skips, func(k metadata.Skip) bool {
		return k.Names(p.Topic, p.Partition, p.Offset) && s.through.Version() <= k.Version
	})
	if at < 0 {
		return "", false
	}
	return s.meta.Skips[at].DeadLetterTopic, true
}

// waiveRefused discards the skipped records that the repartitioning has refused after the stages.
func (s skips) waiveRefused(result *pipeline.Result) {
	for i := range result.Faults {
		if f := &result.Faults[i]; f.Paused && !f.Timer {
			if topic, waived := s.waive(f.Source); waived && topic == "" {
				result.Waive(f)
			}
		}
	}
}

// loss describes discarded records that no user has skipped.
type loss struct {
	any  bool
	last *account.Position // in the derivation's source; nil for a timer's output, and for missed records
}

// noteLoss finds the losses among the records [first, end) of a run. offsetOf returns a record's offset in the step's source.
func (s *stretch) noteLoss(result *pipeline.Result, first, end int, offsetOf func(source int) int64) {
	for _, f := range slices.Backward(result.Faults) {
		if !f.Discarded || f.Waived || f.Source < first || f.Source >= end {
			continue
		}
		s.loss = loss{any: true}
		if !f.Timer {
			s.loss.last = new(s.positionOf(f.Source, offsetOf(f.Source)))
		}
		return
	}
}
