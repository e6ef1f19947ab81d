package order

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

const longWait = reportAfter + time.Second

type reports = map[int32]streamtime.Report

// at returns the report of a task at the offset next of a partition that ends at end.
func at(next, end int64) streamtime.Report {
	return streamtime.Report{Next: next, Inflow: streamtime.Inflow{End: end}}
}

// cases are snapshots with the limit that a rule must return. The reason of that limit is a part of the expected one.
type cases map[string]struct {
	snapshot snapshot
	want     limit
}

func (c cases) run(t *testing.T, rule func(snapshot) limit) {
	t.Helper()
	for name, c := range c {
		got := rule(c.snapshot)
		if got.offset != c.want.offset || !strings.Contains(got.reason, c.want.reason) || c.want.reason == "" && got.reason != "" {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestUntilReady(t *testing.T) {
	cases{
		"ready":      {snapshot{next: 5, ready: true}, noLimit},
		"working":    {snapshot{next: 5}, limit{5, ""}},
		"with cause": {snapshot{next: 5, cause: "a filler is paused"}, limit{5, "a filler is paused"}},
	}.run(t, untilReady)
}

func TestGrowthLimit(t *testing.T) {
	first, second := metadata.Growth{Partitions: 3, Ends: []int64{10, 20}}, metadata.Growth{Partitions: 4, Ends: []int64{30, 40, 0}}
	once, twice := &metadata.Topic{Growth: []metadata.Growth{first}}, &metadata.Topic{Growth: []metadata.Growth{first, second}}
	linked := &metadata.Topic{Growth: once.Growth, Link: &metadata.TopicLink{}}
	cases{
		"deleted source":             {snapshot{next: 10}, noLimit},
		"no growth":                  {snapshot{source: &metadata.Topic{}, next: 10}, noLimit},
		"before the growth":          {snapshot{source: once, next: 9}, limit{10, ""}},
		"other partition behind":     {snapshot{source: once, next: 10, reports: reports{1: at(19, 25)}}, limit{10, ""}},
		"behind for long":            {snapshot{source: once, next: 10, reports: reports{1: at(19, 25)}, waited: longWait}, limit{10, "partition 1,"}},
		"other partition there":      {snapshot{source: once, next: 10, reports: reports{0: at(3, 25), 1: at(20, 25)}}, noLimit},
		"new partition":              {snapshot{source: once, partition: 2, reports: reports{0: at(9, 10), 1: at(20, 20)}}, limit{0, ""}},
		"no report":                  {snapshot{source: once, next: 10}, limit{10, ""}},
		"no report, already beyond":  {snapshot{source: once, next: 11}, noLimit},
		"behind, already beyond":     {snapshot{source: once, next: 11, reports: reports{1: at(19, 25)}}, limit{11, ""}},
		"shortened by a recovery":    {snapshot{source: once, next: 10, reports: reports{1: at(15, 15)}}, noLimit},
		"not yet copied by its link": {snapshot{source: linked, next: 10, reports: reports{1: at(15, 15)}}, limit{10, ""}},
		"crossed earlier":            {snapshot{source: once, next: 10, crossed: 3}, noLimit},
		"between two growths":        {snapshot{source: twice, next: 10, reports: reports{1: at(20, 50)}}, limit{30, ""}},
		"at the second growth":       {snapshot{source: twice, next: 30, crossed: 3, reports: reports{1: at(39, 50)}}, limit{30, ""}},
		"empty partition is silent":  {snapshot{source: twice, next: 30, crossed: 3, reports: reports{1: at(40, 50)}}, noLimit},
	}.run(t, growthLimit)
}

func TestBacklogLimit(t *testing.T) {
	other := func(stalled string) reports { return reports{0: {}, 1: {Stalled: stalled}} }
	cases{
		"all have scanned":  {snapshot{next: 5, partitions: 2, reports: other("")}, noLimit},
		"only behind":       {snapshot{next: 5, partitions: 2, reports: other(streamtime.Behind)}, noLimit},
		"scanning":          {snapshot{next: 5, partitions: 2, reports: other(eventtime.CheckingBacklog)}, limit{5, ""}},
		"scanning for long": {snapshot{next: 5, partitions: 2, reports: other(eventtime.CheckingBacklog), waited: longWait}, limit{5, ""}},
		"paused":            {snapshot{next: 5, partitions: 2, reports: other(eventtime.Paused)}, limit{5, ""}},
		"paused for long":   {snapshot{next: 5, partitions: 2, reports: other(eventtime.Paused), waited: longWait}, noLimit},
		"silent":            {snapshot{next: 5, partitions: 3, reports: other("")}, limit{5, ""}},
		"silent for long":   {snapshot{next: 5, partitions: 3, reports: other(""), waited: longWait}, noLimit},
	}.run(t, backlogLimit)
}

func TestAlignmentLimit(t *testing.T) {
	const goal, floor = 1000, 500
	free := streamtime.Limit{Time: goal}
	quiet, writer := streamtime.Limit{Time: floor - 1, Holder: "partition 1"}, streamtime.Limit{Time: floor - 1, Holder: "a writer"}
	task := func(reached int64, backlog bool, task, writers streamtime.Limit) streamtime.Input {
		return streamtime.Input{Time: reached, Backlog: backlog, Task: task, Writers: writers}
	}
	with := func(inputs ...input) snapshot {
		return snapshot{next: 5, waited: longWait, alignment: alignmentSnapshot{goal: goal, floor: floor, inputs: inputs}}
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
	}.run(t, alignmentLimit)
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

func TestFillersLimit(t *testing.T) {
	cases{
		"rows for some records": {snapshot{next: 5, covered: 9}, limit{9, ""}},
		"rows for none":         {snapshot{next: 5, covered: 5, cause: "a filler is paused"}, limit{5, "a filler is paused"}},
	}.run(t, fillersLimit)
}

func TestBackpressureLimit(t *testing.T) {
	const silent = "waiting for a partition of the repartitioning topic, whose leader does not answer"
	with := func(goal int64, of reports) snapshot {
		return snapshot{next: 5, partitions: 2, reports: of, tail: tailSnapshot{room: 10, goal: goal}, waited: longWait}
	}
	cases{
		"room":                       {with(100, reports{0: at(45, 50), 1: at(45, 50)}), noLimit},
		"full":                       {with(100, reports{0: at(45, 50), 1: at(44, 50)}), limit{5, ""}},
		"full, but past the goal":    {with(89, reports{0: at(45, 50), 1: at(44, 50)}), noLimit},
		"a partition is silent":      {with(100, reports{0: at(50, 50)}), limit{5, silent}},
		"deleted tail, or no leader": {snapshot{next: 5, tail: tailSnapshot{goal: 100}}, noLimit},
	}.run(t, backpressureLimit)
}
