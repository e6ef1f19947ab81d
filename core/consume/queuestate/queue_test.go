package queuestate

import (
	"fmt"
	"strings"
	"testing"
)

// leasedThree has the offsets 5 to 7 leased under id 9.
func leasedThree() *Queue {
	q := New(Config{Topic: "t", LeaseMS: 100, MaxDeliveries: 2, DeadLetterTopic: "d", MaxPending: 10}, Source{ID: 3, Partitions: 1, AsOf: 4}, []int64{5})
	q.Observe(Scan{Range: Range{0, 5, 8}, Found: []int64{5, 6, 7}}, 0)
	for offset := range int64(3) {
		q.Lease(Receipt{Place{0, 5 + offset}, 9}, 0, 100)
	}
	return q
}

const golden = `q {"topic":"t","lease_ms":100,"max_deliveries":2,"dead_letter_topic":"d","max_pending":10,"source":{"id":3,"partitions":1,"as_of":4}}
q/0 8
q/0/5 {"to":8,"state":2,"deliveries":1,"lease":9,"until":100}
q/0/5
q/0/6 {"to":7,"state":1,"deliveries":1,"lease":9,"until":50}
q/0/7 {"to":8,"state":3,"deliveries":1,"lease":9,"until":0}
q`

func TestRecordsGolden(t *testing.T) {
	before, after := leasedThree(), leasedThree()
	for i, action := range []Action{Ack, Nack, Reject} {
		after.Settle(action, Receipt{Place{0, 5 + int64(i)}, 9}, 50)
	}
	var lines []string
	for _, change := range [][2]*Queue{{nil, before}, {before, after}, {after, nil}} {
		for _, r := range Changes("q", change[0], change[1]) {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s", r.Key, r.Value)))
		}
	}
	if got := strings.Join(lines, "\n"); got != golden {
		t.Errorf("the records are\n%s", got)
	}
}

func FuzzRestore(f *testing.F) {
	f.Add(strings.TrimSuffix(golden, "\nq"))
	f.Add(goldenDelays)
	f.Fuzz(func(t *testing.T, text string) {
		queues := map[string]*Queue{}
		for line := range strings.SplitSeq(text, "\n") {
			key, value, _ := strings.Cut(line, " ")
			if Restore(queues, Record{[]byte(key), append([]byte(nil), value...)}) != nil {
				return
			}
		}
		for name, q := range queues {
			again := map[string]*Queue{}
			for _, r := range Changes(name, nil, q) {
				if err := Restore(again, r); err != nil {
					t.Fatal(err)
				}
			}
			if left := Changes(name, again[name], q); len(left) > 0 {
				t.Errorf("written and restored, it lacks %s", left)
			}
		}
	})
}

func FuzzReceipt(f *testing.F) {
	f.Add("3-17-1x9f3kq0c2m7a")
	f.Add("0--1-1")
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := ParseReceipt(text); err == nil {
			if again, _ := ParseReceipt(r.String()); again != r || r.Partition < 0 || r.Offset < 0 {
				t.Errorf("%q is %+v, and then %+v", text, r, again)
			}
		}
	})
}

func TestFollowAndTruncate(t *testing.T) {
	q := leasedThree()
	want := func(when string, p Progress) {
		t.Helper()
		if got := q.Progress(0)[0]; got != p {
			t.Errorf("%s: %+v, want %+v", when, got, p)
		}
	}
	q.Follow(Source{ID: 2, Partitions: 1, AsOf: 3})
	q.Follow(Source{AsOf: 5})
	want("with older metadata, and without a topic", Progress{Next: 8, Leased: 3})
	q.Truncate(Place{0, 6})
	want("truncated", Progress{Next: 6, Leased: 1})
	q.Follow(Source{ID: 4, Partitions: 1, AsOf: 6})
	want("with another topic", Progress{})
}

func TestOptionalFieldsGolden(t *testing.T) {
	q := New(Config{Topic: "v", MaxPending: 1}, Source{ID: 1, Partitions: 1, View: 2}, nil)
	q.SetLeaderEpoch(0, 3)
	q.Observe(Scan{Range: Range{0, 0, 1}, Found: []int64{0}}, 0)
	q.Block(Place{}, 0, 50)
	const want = `[{q {"topic":"v","lease_ms":0,"max_pending":1,"source":{"id":1,"partitions":1,"as_of":0,"view":2},` +
		`"leader_epochs":{"0":3}}} {q/0 1} {q/0/0 {"to":1,"state":1,"deliveries":0,"lease":0,"until":50,"blocked":true}}]`
	if got := fmt.Sprintf("%s", Changes("q", nil, q)); got != want {
		t.Errorf("the records are %s", got)
	}
}
