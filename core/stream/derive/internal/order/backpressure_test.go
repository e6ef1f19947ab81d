package order

import "testing"

func TestBackpressureLimit(t *testing.T) {
	const silent = "waiting for a partition of the repartitioning topic, whose leader does not answer"
	with := func(goal int64, of reports) limit {
		b := backpressure{room: 10, goal: goal}
		return b.limit(snapshot{next: 5, partitions: 2, reports: of, waited: longWait})
	}
	cases{
		"room":                       {with(100, reports{0: at(45, 50), 1: at(45, 50)}), noLimit},
		"full":                       {with(100, reports{0: at(45, 50), 1: at(44, 50)}), limit{5, ""}},
		"full, but past the goal":    {with(89, reports{0: at(45, 50), 1: at(44, 50)}), noLimit},
		"a partition is silent":      {with(100, reports{0: at(50, 50)}), limit{5, silent}},
		"deleted tail, or no leader": {(&backpressure{goal: 100}).limit(snapshot{next: 5}), noLimit},
	}.check(t)
}
