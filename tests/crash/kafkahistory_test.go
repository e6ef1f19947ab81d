package crash

import (
	"slices"
	"strings"
	"testing"
)

// kafkaSample has one transaction of each outcome. Each has a kept value, a routed value and a dropped value.
func kafkaSample() *kafkaHistory {
	h := &kafkaHistory{History: NewHistory()}
	h.Ordered(1)
	for i, outcome := range []string{toldCommitted, toldNothing, toldAborted} {
		values := []Value{{'k', 1, 10 * i}, {'x', 1, 10*i + 1}, {'d', 1, 10*i + 2}}
		h.Try(values)
		h.end(transaction{"p", values, outcome})
	}
	h.Acknowledge(Value{'k', 1, 0})
	h.Acknowledge(Value{'x', 1, 1})
	return h
}

// logOf stores values at consecutive offsets.
func logOf(values ...string) (l Log) {
	for i, value := range values {
		l.Batches = append(l.Batches, [2]int64{int64(i), int64(i) + 1})
		l.Records = append(l.Records, Entry{int64(i), value})
	}
	return l
}

// sampleSources holds the values of kafkaSample with these numbers, each in the topic of its fate.
func sampleSources(numbers ...int) State {
	var kept, routed []string
	for _, n := range numbers {
		if n%10 == 0 {
			kept = append(kept, Value{'k', 1, n}.String())
		} else {
			routed = append(routed, Value{'x', 1, n}.String())
		}
	}
	return State{{In, 0}: logOf(kept...), {Other, 0}: logOf(routed...)}
}

func expectFault(t *testing.T, name string, faults []string, want string) {
	t.Helper()
	if got := strings.Join(faults, "; "); !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s: the checker reports %q, want %q", name, got, want)
	}
}

func TestKafkaHistoryChecksTransactions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		visible []int
		want    string
	}{
		"unknown and absent":  {[]int{0, 1}, ""},
		"unknown and whole":   {[]int{0, 1, 10, 11}, ""},
		"lost":                {nil, "was acknowledged and is not in"},
		"doubled":             {[]int{0, 0, 1}, "is twice in in"},
		"doubled route":       {[]int{0, 1, 1}, "is twice in other"},
		"reordered":           {[]int{10, 0, 1, 11}, "of the same sender"},
		"reordered route":     {[]int{0, 10, 11, 1}, "of the same sender"},
		"committed and torn":  {[]int{0}, "is torn"},
		"unknown and torn":    {[]int{0, 1, 11}, "is torn"},
		"aborted and whole":   {[]int{0, 1, 20, 21}, "aborted but visible"},
		"aborted, but routed": {[]int{0, 1, 21}, "aborted but visible"},
		"invented":            {[]int{0, 1, 30}, "was never sent"},
	} {
		expectFault(t, name, kafkaSample().faults(sampleSources(c.visible...)), c.want)
	}
}

func TestKafkaHistoryChecksCopies(t *testing.T) {
	t.Parallel()
	sources := sampleSources(0, 1, 10, 11)
	in, other := sources[Place{In, 0}].Records, sources[Place{Other, 0}].Records
	first, second := copyOf(In, in[0]), copyOf(In, in[1])
	aborted := copyOf(In, Entry{2, Value{'k', 1, 20}.String()})
	routed := []string{copyOf(Other, other[0]), copyOf(Other, other[1])}
	for name, c := range map[string]struct {
		copies []string
		want   string
	}{
		"complete":    {[]string{first, second}, ""},
		"first lost":  {[]string{second}, "is not copied"},
		"last lost":   {[]string{first}, "is not copied"},
		"doubled":     {[]string{first, second, second}, "is copied twice"},
		"reordered":   {[]string{second, first}, "is copied before"},
		"aborted":     {[]string{first, second, aborted}, "has no committed source"},
		"other value": {[]string{first, second, "x"}, "is not a copy"},
	} {
		output := State{{"copies", 0}: logOf(slices.Concat(routed, c.copies)...)}
		expectFault(t, name, kafkaSample().faults(sources, output), c.want)
	}
}
