package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// maxGrowthEnds bounds the offsets in a topic's Growth. It allows 724 additions of one partition each.
const maxGrowthEnds = 1 << 18

// Growth records an addition of partitions, which moves keys. It orders the records of a key across partitions: those
// before the boundaries precede all others. It needs FlowVersion. The boundaries are offsets, which need no clock and
// survive compaction.
type Growth struct {
	Partitions int32   `json:"partitions"` // after the addition
	Ends       []int64 `json:"ends"`       // of the earlier partitions, just before the addition
}

// Boundary returns the offset of the first record of a partition that does not precede the growth.
func (g Growth) Boundary(partition int32) int64 {
	if int(partition) >= len(g.Ends) {
		return 0
	}
	return g.Ends[partition]
}

// Generation returns the partition count after the last known growth that a record does not precede, or 0.
func (t *Topic) Generation(partition int32, offset int64) int32 {
	for _, g := range slices.Backward(t.Growth) {
		if offset >= g.Boundary(partition) {
			return g.Partitions
		}
	}
	return 0
}

// PartitionsAt returns the partition count under which a record was written.
func (t *Topic) PartitionsAt(partition int32, offset int64) int32 {
	for _, g := range t.Growth {
		if offset < g.Boundary(partition) {
			return int32(len(g.Ends))
		}
	}
	return t.Partitions
}

// Grown reports whether the records of a key can be in several partitions, because the topic or one that it follows got
// more partitions under FlowVersion.
func (t *Topic) Grown() bool { return len(t.Growth) > 0 || t.KeysMoved }

// recordGrowth notes in t, the successor of old, that the command adds partitions.
func (c AlterTopic) recordGrowth(old, t *Topic) error {
	ends := len(c.Ends)
	for _, g := range old.Growth {
		ends += len(g.Ends)
	}
	switch {
	case len(c.Ends) == int(old.Partitions) && ends <= maxGrowthEnds:
		t.Growth = append(slices.Clip(old.Growth), Growth{Partitions: c.Partitions, Ends: slices.Clone(c.Ends)})
	case len(c.Ends) > 0 && c.Linked == 0 && ends > maxGrowthEnds:
		return errcode.New(errcode.InvalidPartitions, "cannot add partitions to topic %s: it has had %d additions and cannot store "+
			"the boundary of another; create a new topic", c.Name, len(old.Growth))
	case len(c.Ends) > 0 && c.Linked == 0:
		return errcode.New(errcode.VersionConflict, "topic %s has got more partitions in the meantime; retry", c.Name)
	default:
		t.KeysMoved = true
	}
	return nil
}

// KeepsState reports whether the current version of a derivation reads rows or has a stateful stage. Of a version that
// predates stage ids, only its changelog shows that.
func (d *Derivation) KeepsState(i *Image) bool {
	return d.OnRows() || slices.ContainsFunc(d.Stages, Stage.hasState) ||
		d.IdleTimeoutMS == 0 && len(d.Removed) == 0 && i.Topic(StateTopicPrefix+strconv.FormatUint(d.ID, 10)) != nil
}

// displaced returns the derivations on events whose keys the command would move away from their state.
func (c AlterTopic) displaced(i *Image) []*Derivation {
	return slices.DeleteFunc(i.Derivations(), func(d *Derivation) bool {
		return d.Topic != c.Name && !slices.Contains(c.Followers, d.Topic) || d.OnRows() || !d.KeepsPartitions() || !d.KeepsState(i)
	})
}

// CheckGrowth refuses a command that adds partitions if keys would move away from the state of a derivation. A link must
// follow its source, so it is not refused.
func (c AlterTopic) CheckGrowth(i *Image) error {
	displaced := c.displaced(i)
	if len(displaced) == 0 || c.Linked != 0 {
		return nil
	}
	d := displaced[0]
	return errcode.New(errcode.InvalidPartitions, "cannot add partitions to topic %s: derivation %s keeps state for each partition "+
		"of %s, and keys would move away from their state; delete the derivation, add the partitions and create it again, which "+
		"rebuilds the state from the topic and allows further partitions", c.Name, d.Name, d.Topic).With("derivation", d.Name)
}

// grow records that the command adds partitions to t, and protects the state of derivations.
func (c AlterTopic) grow(next *Image, t *Topic, at time.Time) error {
	if next.AgreedVersion() < FlowVersion && len(c.Ends) == 0 { // a draft may precede the version that its command raises
		return nil
	}
	if err := cmp.Or(c.CheckGrowth(next), c.recordGrowth(next.Topic(c.Name), t)); err != nil {
		return err
	}
	if err := c.growRows(next, t, at); err != nil {
		return err
	}
	for _, old := range c.displaced(next) {
		d := *old
		if d.Strays != "" {
			d.Strays = StraysFound
		}
		d.halt(at, fmt.Sprintf("paused: a link added partitions to topic %s, so keys move away from their state; "+
			"replay the derivation to repartition it, or resume it to accept separate state for each partition", t.Name))
		next.putDerivation(&d)
	}
	for _, name := range c.Followers {
		if old := next.Topic(name); old != nil {
			follower := *old
			follower.KeysMoved = true
			next.putTopic(&follower)
		}
	}
	return nil
}
