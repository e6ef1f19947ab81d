package metadata

import (
	"slices"
	"time"
)

// OrderRows gives a derivation the repartitioning of Grouping.Orders, which another change of the flow makes necessary. It
// pauses a derivation whose state cannot move there. It does nothing if the derivation has changed.
type OrderRows struct {
	Name     string   `json:"name"`
	Version  uint64   `json:"version"`
	Grouping Grouping `json:"grouping"`
	Late     bool     `json:"late,omitempty"` // see Derivation.OrderedLate
}

func (OrderRows) kind() (string, int) { return "order_rows", 1 }

func (c OrderRows) apply(next *Image, at time.Time) (Result, error) {
	old := next.Derivation(c.Name)
	if old == nil || old.Version != c.Version || old.OnRows() {
		return Result{}, nil
	}
	d, g := *old, &c.Grouping
	if err := g.check(&d); err != nil {
		return Result{}, err
	}
	d.OrderedLate = d.OrderedLate || c.Late
	var err error
	switch {
	case g.Stateful && !next.canMoveState(old, g.By):
		d.halt(at, "paused: a change of the flow gives it rows with new keys for a compacted topic, and its state is partitioned "+
			"otherwise; replay the derivation to put the rows in order, or resume it to accept that an older row can replace a newer one")
	case g.Stateful && old.Shuffle == nil:
		err = next.convertToShuffle(&d, g.shuffle(), at)
	default:
		if err = next.renewShuffle(&d, at); err == nil {
			err = next.updateShuffle(g, old, &d, old.Stages)
		}
	}
	if err != nil {
		return Result{}, err
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// canMoveState reports whether a stateful derivation finds its state after a repartitioning by a Shuffle.By.
func (i *Image) canMoveState(d *Derivation, by string) bool {
	if was := d.Shuffle; was != nil {
		return was.By == by || was.By == "" || i.Topic(was.Topic()).Partitions == 1
	}
	return slices.ContainsFunc(d.Stages, Stage.hasState) && (i.Topic(d.Topic).Partitions == 1 || d.Strays == StraysNone && by == GroupByKey)
}
