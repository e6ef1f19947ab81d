package derive

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// leave refuses a record that cannot be stored where it is to go, or that goes round: that is the failure of the stage on
// that record alone.
func (s *stretch) leave(l *pipeline.Leaving) error {
	if err := s.countHop(l); err != nil {
		return err
	}
	switch own := s.meta.Declared().Shuffle; {
	case l.Topic == "" && s.through.Partitioning().Shuffles():
		return head{s}.fits(l.Record)
	case l.Topic == "":
		return s.output.Fits(l.Record, s.outputs.Codec())
	case own != nil && l.Topic == own.Topic():
		return fmt.Errorf("route: topic %q is internal", l.Topic)
	case l.DeadLetter:
		tail{s}.relabel(l)
	}
	// A dead letter for a topic that no stage names is that of a skip, which the interrupted write may not have had.
	skipped := l.DeadLetter && !s.topics.IsFallback(l.Topic, "")
	if (s.substitutes || skipped) && s.topics.Begun(l.Topic) {
		return fmt.Errorf("route: topic %q already has later records of an interrupted write, and would omit this one", l.Topic)
	}
	err := s.outputs.Check(l)
	if l.DeadLetter && errcode.Is(err, errcode.MessageTooLarge) {
		return nil // no producer would learn of a refusal, so the letter is exempt from max.message.bytes
	}
	return err
}

// outputPartition keeps records in the partition of their number when the output has as many as the
// source, so that order per key survives; else the key decides, as it does for a record with a new key,
// after rekey, and with several inputs.
func (s *stretch) outputPartition(e *pipeline.Emitted) int32 {
	sources := s.plan.Sources
	if by := s.through.Partitioning(); s.meta.IsTail() && !by.ByPartition && !by.ForeignKeys {
		return tail{s}.partition(e)
	} else if s.meta.IsTail() {
		sources = cmp.Or(by.Inherited, sources)
	}
	rekeyed := s.plan.ByKey || len(s.meta.Inputs) > 0 || s.plan.Rekey && !e.Intact && !sameKey(e.Key, s.source[e.Source].Key)
	if s.output.Partitions == sources && !rekeyed || e.Record.Key == nil {
		return s.number % s.output.Partitions
	}
	return transform.AnyPartition
}

// sameKey tells a null key from an empty one.
func sameKey(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
