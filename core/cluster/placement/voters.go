package placement

import (
	"cmp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
)

// Voters are the brokers that are to vote in the metadata group: one, three or five, in as many racks as there are. Those
// that vote already stay where they can. A broker that is drained votes only while the others are too few: it is there
// until it is removed. All other brokers follow the group without a vote. There are no voters while no broker is
// registered.
func Voters(image *metadata.Image, current []string) []string {
	return Conditions{}.Voters(image, current)
}

// Voters is the function Voters, but lost brokers give up their votes where three others remain, and brokers with a
// problem get a vote only if the others are too few.
func (c Conditions) Voters(image *metadata.Image, current []string) []string {
	l := c.mark(brokersOf(image))
	present := 0
	for _, lost := range l.lost {
		present += last(!lost)
	}
	count := min(len(l.brokers), max(present, 3), 5)
	if count%2 == 0 {
		count--
	}
	var voters []int
	for len(voters) < count {
		best := -1
		for b := range l.brokers {
			if !slices.Contains(voters, b) && (best < 0 || l.compareVoters(current, voters, count == 1, b, best) < 0) {
				best = b
			}
		}
		voters = append(voters, best)
	}
	return l.named(voters)
}

// compareVoters is negative when a is the better voter beside those that are chosen. A sole voter is always the
// leader, so a broker in maintenance mode passes that vote on.
func (l *layout) compareVoters(current []string, chosen []int, sole bool, a, b int) int {
	isNew := func(broker int) bool { return !slices.Contains(current, l.brokers[broker].ID) }
	return cmp.Or(
		cmp.Compare(last(l.away[a] && isNew(a)), last(l.away[b] && isNew(b))),
		cmp.Compare(last(l.lost[a]), last(l.lost[b])),
		cmp.Compare(last(l.brokers[a].Draining), last(l.brokers[b].Draining)),
		cmp.Compare(last(sole && l.brokers[a].Maintenance), last(sole && l.brokers[b].Maintenance)),
		cmp.Compare(l.inRack(chosen, a), l.inRack(chosen, b)),
		cmp.Compare(last(isNew(a)), last(isNew(b))),
		l.brokers[a].JoinedAt.Compare(l.brokers[b].JoinedAt),
	)
}
