package derive

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/rows"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Pause is the source record at which on_error=pause has stopped a derivation.
type Pause struct {
	Topic     string // only if the derivation has several inputs
	Partition int32
	Offset    int64
	Stage     int
	// InStage is false if the repartitioning has refused the record. No stage could then resume a dead letter.
	InStage bool
}

// pausePrefix matches how pauseFor begins a reason. That is a stored format, the same since format version 10: the metadata
// has nothing else on a pause, so that a bad record never raises the version. No text of a module precedes its end.
var pausePrefix = regexp.MustCompile(
	`^paused: partition (\d+)(?: of ([\w.-]+))?: stage (\d+) \((\S+) (?:failed on|rejected) the record at offset (\d+): `)

// PauseOf returns false unless a derivation has paused itself at a record.
func PauseOf(d *metadata.Derivation) (Pause, bool) {
	match := pausePrefix.FindStringSubmatch(d.Halted)
	if match == nil || match[4] == rows.FaultModule+")" { // its state has changed, so it cannot be skipped
		return Pause{}, false
	}
	partition, err := strconv.ParseInt(match[1], 10, 32)
	if err != nil {
		return Pause{}, false
	}
	stage, err := strconv.Atoi(match[3])
	if err != nil {
		return Pause{}, false
	}
	offset, err := strconv.ParseInt(match[5], 10, 64)
	inStage := !strings.HasPrefix(match[4], "repartitioning)")
	return Pause{Topic: match[2], Partition: int32(partition), Offset: offset, Stage: stage, InStage: inStage}, err == nil
}

// skipOf returns the metadata.Skip for a record of the part at hand. Skips name records of the declared source, so one covers the
// head, the tail, and all parts of a split record.
func (s *segment) skipOf(source int) (_ metadata.Skip, found bool) {
	p := s.task.input.recordOrigin(s, source)
	for _, k := range s.task.Meta.Skips {
		if !p.shuffleTick && k.Names(p.Topic, p.Partition, p.Offset) && s.pipeline.Version() <= k.Version {
			return k, true
		}
	}
	return metadata.Skip{}, false
}

// waive implements pipeline.Input.Waive.
func (s *segment) waive(source int) (deadLetterTopic string, waived bool) {
	k, found := s.skipOf(source)
	return k.DeadLetterTopic, found
}

// isReplaced implements rows.Position.Replaced.
func (s *segment) isReplaced(source int) bool {
	k, _ := s.skipOf(source)
	return k.Replaced
}

// waiveRefused discards the skipped records that the repartitioning has refused after the stages.
// A run on rows has stopped at its pause, so it cannot be continued.
func (s *segment) waiveRefused(result *pipeline.Result) {
	for i := range result.Faults {
		if f := &result.Faults[i]; f.Paused && !f.Timer && s.pipeline.Rows() == nil {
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

// noteLoss finds the losses among the records [first, end) of a run.
func (s *segment) noteLoss(result *pipeline.Result, first, end int) {
	for _, f := range slices.Backward(result.Faults) {
		if !f.Discarded || f.Waived || f.Source < first || f.Source >= end {
			continue
		}
		s.loss = loss{any: true}
		if !f.Timer {
			s.loss.last = new(s.task.input.recordOrigin(s, f.Source).Position)
		}
		return
	}
}
