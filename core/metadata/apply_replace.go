package metadata

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// replaceBroker prepares the partitions of a broker whose id passes to an empty data directory. The new directory must
// join their groups: as a founder it would take part without what its predecessor had stored. It refuses if the old
// directory has a partition's only copy, because that disk may only be unmounted.
func replaceBroker(next *Image, id string) error {
	var only []string
	for _, old := range next.Topics() {
		t := *old
		t.Assignments = next.assignments(old)
		changed := false
		for p, a := range t.Assignments {
			if slices.Equal(a.Replicas, []string{id}) {
				only = append(only, t.Name)
				break
			}
			if a.Founders(id) == nil {
				continue
			}
			if f := a.keptFounding(next.AgreedVersion()); f != nil {
				a.Founding = &Founding{Brokers: f.Brokers, Replaced: append(slices.Clone(f.Replaced), id)}
			}
			a.Moved = max(a.Moved, 1)
			t.Assignments[p], changed = a, true
		}
		if changed {
			next.putTopic(&t)
		}
	}
	if len(only) > 0 {
		return errcode.New(errcode.BrokerInUse, "broker %s cannot be replaced: its data directory has the only copy of "+
			"partitions of %s; start it with that directory, or delete these topics if it is lost", id, listed(only)).
			With("topics", only)
	}
	return nil
}

// DrainAndShrink drains a broker, and in the same step lowers the replication factor of the named topics to the number
// of brokers that remain.
type DrainAndShrink struct {
	ID     string   `json:"id"`
	Topics []string `json:"topics"`
}

func (DrainAndShrink) kind() (string, int) { return "drain_and_shrink", 1 }

func (c DrainAndShrink) apply(next *Image, at time.Time) (Result, error) {
	b, err := next.mustBroker(c.ID)
	if err != nil {
		return Result{}, err
	}
	left := next.available() - 1
	for _, name := range c.Topics {
		if old := next.topics.Get(name); old != nil && !b.Draining && left > 0 && int(old.Replication) > left {
			t := *old
			t.Replication = int16(left)
			next.putTopic(&t)
		}
	}
	return DrainBroker{ID: c.ID, Draining: true}.apply(next, at)
}
