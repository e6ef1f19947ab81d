package order

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/stream/streamtime"
)

func TestAlignmentLimit(t *testing.T) {
	const goal, floor = 1000, 500
	free := streamtime.Limit{Time: goal}
	quiet, writer := streamtime.Limit{Time: floor - 1, Holder: "partition 1"}, streamtime.Limit{Time: floor - 1, Holder: "a writer"}
	task := func(reached int64, backlog bool, task, writers streamtime.Limit) streamtime.Input {
		return streamtime.Input{Time: reached, Backlog: backlog, Task: task, Writers: writers}
	}
	with := func(inputs ...input) limit {
		a := alignment{observed: alignmentSnapshot{goal: goal, floor: floor, inputs: inputs}}
		return a.limit(snapshot{next: 5, waited: longWait})
	}
	lagging := task(goal-1, true, free, free)
	cases{
		"no inputs":                  {with(), noLimit},
		"backlog before the goal":    {with(input{Input: lagging}), limit{5, ""}},
		"backlog at the goal":        {with(input{Input: task(goal, true, free, free)}), noLimit},
		"behind without a backlog":   {with(input{Input: task(goal-1, false, free, free)}), noLimit},
		"backlog that stands still":  {with(input{Input: lagging, still: reportAfter}), noLimit},
		"own backlog":                {with(input{Input: task(0, true, quiet, free), own: true}), noLimit},
		"quiet partition":            {with(input{Input: lagging}, input{Input: task(0, false, quiet, free)}), limit{5, "for partition 1,"}},
		"holder that catches up":     {with(input{Input: task(0, true, quiet, free)}), limit{5, ""}},
		"holder that stands still":   {with(input{Input: task(0, true, quiet, free), still: reportAfter}), limit{5, "for partition 1,"}},
		"writer of its own source":   {with(input{Input: task(goal, false, free, writer), own: true}), limit{5, "for a writer,"}},
		"watermark just at the lead": {with(input{Input: task(floor, false, streamtime.Limit{Time: floor}, free)}), noLimit},
	}.check(t)
}

func TestAnInputStandsStillUntilItsOffsetChanges(t *testing.T) {
	a, start := alignment{seen: map[inputID]sighting{}}, time.Now()
	for i, look := range []struct {
		next        int64
		after, want time.Duration
	}{{7, 0, 0}, {7, time.Second, time.Second}, {7, longWait, longWait}, {8, 2 * longWait, 0}, {8, 3 * longWait, longWait}} {
		s := alignmentSnapshot{goal: 1, floor: streamtime.Unknown}
		a.addInputs(&s, []streamtime.Input{{Partition: 1, Next: look.next, Backlog: true}}, inputID{}, start.Add(look.after))
		if got := s.inputs[0].still; got != look.want {
			t.Errorf("look %d: it stands still for %v, want %v", i, got, look.want)
		}
	}
}
