package metadata

import (
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// maxSkips is how many skips a derivation keeps. A task that repeats its work after a crash must skip the same records, and
// saves its position within a second. If it needed an older skip, it would pause at that record again.
const maxSkips = 100

// Skip exempts one record of a derivation's source from on_error=pause. It needs FlowVersion.
type Skip struct {
	// Topic is set if the derivation has several inputs. It needs InputsVersion.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// Version is the derivation's at the time of the skip. A later version can fail at another stage, and so pauses again.
	Version         uint64 `json:"version"`
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"` // empty: the record is discarded
	// Replaced means that the source has a later version of the row. The row keeps its results until then. It needs DefaultsVersion.
	Replaced bool `json:"replaced,omitempty"`
}

// Names reports whether the skip is for a record.
func (s Skip) Names(topic string, partition int32, offset int64) bool {
	return s.Topic == topic && s.Partition == partition && s.Offset == offset
}

// addSkip adds the skip of a command to d, provided that d is still in the pause that the command was made for.
func (c AlterDerivation) addSkip(image *Image, d *Derivation) error {
	s := *c.Skip
	if d.Halted == "" || d.Version != s.Version || d.Resumed != c.Resumed {
		return errcode.New(errcode.VersionConflict, "derivation %s was changed or resumed meanwhile: read it again before retrying", d.Name)
	}
	if err := s.checkTopic(image, *d); err != nil {
		return err
	}
	others := slices.DeleteFunc(slices.Clone(d.Skips), func(o Skip) bool { return o.Names(s.Topic, s.Partition, s.Offset) })
	d.Skips = append(others[max(0, len(others)+1-maxSkips):], s)
	return nil
}

// checkTopic applies the rules of a stage's dead-letter topic. It also refuses the output, whose readers expect processed records.
func (s Skip) checkTopic(image *Image, d Derivation) error {
	switch {
	case s.DeadLetterTopic == "":
		return nil
	case d.Reads(s.DeadLetterTopic), s.DeadLetterTopic == d.Output:
		return errcode.New(errcode.InvalidRequest,
			"topic %s is the source or the output of derivation %s; choose another dead-letter topic", s.DeadLetterTopic, d.Name)
	}
	if err := writable(image.mustTopic(s.DeadLetterTopic)); err != nil {
		return err
	}
	d.Stages = slices.Clone(d.Stages)
	d.Stages[0].OnError, d.Stages[0].DeadLetterTopic = abi.OnErrorDeadLetter, s.DeadLetterTopic
	return d.checkLoop(image)
}
