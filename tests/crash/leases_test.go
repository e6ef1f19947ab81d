package crash

import (
	"cmp"
	"slices"
	"testing"
)

// lease is what a consumer of a queue knows of one delivery. Times are milliseconds of the clock that it shares with the brokers.
type lease struct {
	count           int
	asked, received int64
	until           int64 // nobody else may get the record before this, whatever became of the consumer's requests
	ackSent         bool
	acked           int64 // when the acknowledgement was confirmed; 0 for never
}

// leaseFault says what is wrong with the deliveries of one record in a queue without backlog; "" for nothing.
func leaseFault(leases []lease, deadLetter bool, maxDeliveries int) string {
	if !deadLetter && !slices.ContainsFunc(leases, func(l lease) bool { return l.ackSent }) {
		return "lost"
	}
	slices.SortFunc(leases, func(a, b lease) int { return cmp.Compare(a.count, b.count) })
	for i, l := range leases {
		inTime := l.acked > 0 && l.acked < l.until
		if l.count > maxDeliveries || inTime && deadLetter {
			return "wrong end"
		}
		for j, other := range leases {
			switch {
			case l.acked > 0 && other.asked > l.acked || inTime && j > i:
				return "delivered after its acknowledgement"
			case j > i && other.count == l.count:
				return "counted twice"
			case j > i && other.received < l.until:
				return "two holders"
			}
		}
	}
	return ""
}

func TestLeaseFaultsAreFound(t *testing.T) {
	first, last := lease{count: 1, until: 10}, lease{count: 2, asked: 12, received: 13, until: 22, ackSent: true, acked: 14}
	for want, leases := range map[string][]lease{
		"":                                    {last, first},
		"lost":                                {first},
		"wrong end":                           {{count: 3, ackSent: true}},
		"delivered after its acknowledgement": {{count: 1, until: 10, ackSent: true, acked: 11}, last},
		"counted twice":                       {first, first, last},
		"two holders":                         {{count: 1, until: 14}, last},
	} {
		if got := leaseFault(leases, false, 2); got != want {
			t.Errorf("%+v: %q, want %q", leases, got, want)
		}
	}
}
