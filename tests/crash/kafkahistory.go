package crash

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// What a producer was told of a transaction.
const (
	toldNothing   = "unknown"
	toldCommitted = "committed"
	toldAborted   = "aborted"
)

// kafkaHistory extends History with transactions, and with consumer groups that copy In and Other. It is safe for
// concurrent use.
type kafkaHistory struct {
	*History

	mu           sync.Mutex // guards transactions
	transactions []transaction
}

// transaction is a transaction that its producer has ended or abandoned.
type transaction struct {
	id      string // the transactional id
	values  []Value
	outcome string
}

// end records the outcome of a transaction. The caller acknowledges the values of a committed one.
func (h *kafkaHistory) end(t transaction) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.transactions = append(h.transactions, t)
}

// outcomes counts the transactions by outcome.
func (h *kafkaHistory) outcomes() map[string]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	counts := map[string]int{}
	for _, t := range h.transactions {
		counts[t.outcome]++
	}
	return counts
}

// faults lists lost, doubled and reordered records, torn transactions and visible records of aborted ones. sources
// holds the committed records of In and Other. Each of copies holds the output of a group that has caught up.
func (h *kafkaHistory) faults(sources State, copies ...State) []string {
	r := &report{}
	h.checkAtomicity(sources, r)
	for _, output := range copies {
		checkCopies(sources, output, r)
	}
	return append(h.Faults(sources), r.faults...)
}

func (h *kafkaHistory) checkAtomicity(sources State, r *report) {
	h.mu.Lock()
	defer h.mu.Unlock()
	visible := map[[2]string]bool{} // by topic and value
	for place, l := range sources {
		for _, e := range l.Records {
			visible[[2]string{place.Topic, e.Value}] = true
		}
	}
	for _, t := range h.transactions {
		var present, absent []string
		for _, v := range t.values {
			for _, topic := range v.Topics() {
				if name := fmt.Sprintf("%v in %s", v, topic); visible[[2]string{topic, v.String()}] {
					present = append(present, name)
				} else {
					absent = append(absent, name)
				}
			}
		}
		switch {
		case present != nil && t.outcome == toldAborted:
			r.add("a transaction of %s is aborted but visible: %q", t.id, present)
		case present != nil && absent != nil:
			r.add("a transaction of %s is torn: its outcome is %s, and it has %q but not %q", t.id, t.outcome, present, absent)
		}
	}
}

// copyOf is the value that a group writes for a record, to the partition with the number of the source's.
func copyOf(topic string, e Entry) string { return fmt.Sprintf("%s@%d %s", topic, e.Offset, e.Value) }

// checkCopies requires one copy of each source record, in the order of its partition, and no other output.
func checkCopies(sources, output State, r *report) {
	for place, l := range output {
		got := map[string][]string{} // by source topic
		for _, e := range l.Records {
			topic, _, _ := strings.Cut(e.Value, "@")
			if got[topic] = append(got[topic], e.Value); topic != In && topic != Other {
				r.add("%v offset %d: %q is not a copy", place, e.Offset, e.Value)
			}
		}
		for _, topic := range []string{In, Other} {
			var want []string
			for _, e := range sources[Place{topic, place.Partition}].Records {
				want = append(want, copyOf(topic, e))
			}
			if problem := firstWrongCopy(got[topic], want); problem != "" {
				r.add("%v: %s", place, problem)
			}
		}
	}
}

// firstWrongCopy describes the first difference between two lists of copies. It returns "" if they are equal.
func firstWrongCopy(got, want []string) string {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	switch {
	case i == len(got) && i == len(want):
		return ""
	case i < len(got) && !slices.Contains(want, got[i]):
		return fmt.Sprintf("%q has no committed source", got[i])
	case i < len(got) && slices.Contains(got[:i], got[i]):
		return fmt.Sprintf("%q is copied twice", got[i])
	case slices.Contains(got, want[i]):
		return fmt.Sprintf("%q is copied before %q", got[i], want[i])
	}
	return fmt.Sprintf("%q is not copied", want[i])
}
