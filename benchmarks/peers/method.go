package main

import (
	"fmt"
	"os"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// method decides how long peers are warmed up and how many rounds are measured.
type method struct {
	rounds    int           // minimum
	precision float64       // of a settled ratio, as a fraction of its median
	limit     time.Duration // after which no rounds are added
	warmLimit time.Duration // for each entrant
	verbose   bool          // print every turn to standard error
}

// entrant is one side of a comparison. The zero value does not take part.
type entrant struct {
	name string
	turn func() (sample, error)
}

// result holds the samples of one comparison, indexed like its entrants.
type result struct {
	samples   [][]sample
	steady    []bool // the warm-up ended before its limit
	rounds    int
	precision float64
}

// of reduces a result to the entrants with the given indexes.
func (r result) of(entrants []int) result {
	part := result{rounds: r.rounds, precision: r.precision}
	if r.rounds > 0 {
		for _, i := range entrants {
			part.samples, part.steady = append(part.samples, r.samples[i]), append(part.steady, r.steady[i])
		}
	}
	return part
}

// Marks on figures that must not be trusted as much as the others.
const (
	markUnsettled = "†"
	markCold      = "‡"
)

func (m method) legend() string {
	return fmt.Sprintf("Medians, with the %.0f%% confidence interval of each ratio. "+
		"%s: the interval is wider than ±%.0f%%, or is the range of fewer than five rounds. "+
		"%s: the rate was not steady when the warm-up ended, or a JVM still compiled in most rounds.",
		100*measure.Confidence, markUnsettled, 100*m.precision, markCold)
}

// run warms up each entrant, then measures rounds until the ratios settle or the time is up. The order of the
// entrants rotates, because the machine's speed drifts.
func (m method) run(entrants []entrant, ratios []ratio) (result, error) {
	n := len(entrants)
	r := result{samples: make([][]sample, n), steady: make([]bool, n), precision: m.precision}
	spare := make([]time.Duration, n) // the unused part of each warm-up limit
	for i, e := range entrants {
		if e.turn == nil {
			continue
		}
		var err error
		began := time.Now()
		if r.steady[i], err = m.warmUp(e); err != nil {
			return r, fmt.Errorf("%s: %w", e.name, err)
		}
		spare[i] = m.warmLimit - time.Since(began)
	}
	for began := time.Now(); r.rounds < m.rounds || (!r.settled(ratios) && time.Since(began) < m.limit); r.rounds++ {
		for k := range n {
			i := (k + r.rounds) % n
			if entrants[i].turn == nil {
				continue
			}
			s, err := m.warmTurn(entrants[i], &spare[i])
			if err != nil {
				return r, fmt.Errorf("%s: %w", entrants[i].name, err)
			}
			r.samples[i] = append(r.samples[i], s)
		}
	}
	return r, nil
}

func (m method) turn(e entrant, phase string) (sample, error) {
	s, err := e.turn()
	if m.verbose && err == nil {
		fmt.Fprintf(os.Stderr, "%4.0fs %s of %s: rate %s, CPU %s µs per record, compiling %.0f%%\n",
			time.Since(started).Seconds(), phase, e.name, rounded(s.rate), rounded(s.processor), 100*s.compiling)
	}
	return s, err
}

// warmUp discards turns until the entrant is steady. It returns false if the time ran out first.
func (m method) warmUp(e entrant) (bool, error) {
	var turns []sample
	for began := time.Now(); time.Since(began) < m.warmLimit; {
		s, err := m.turn(e, "warm-up")
		if err != nil {
			return false, err
		}
		if turns = append(turns, s); steady(turns) {
			return true, nil
		}
	}
	return false, nil
}

// warmTurn returns the sample of a round. A compiler can pause during the warm-up and resume in the rounds, so a turn
// in which it worked is discarded and repeated until the spare time is used up.
func (m method) warmTurn(e entrant, spare *time.Duration) (sample, error) {
	for {
		began := time.Now()
		s, err := m.turn(e, "round")
		if err != nil || s.compiling <= maxCompiling || *spare <= 0 {
			return s, err
		}
		*spare -= time.Since(began)
	}
}

// maxCompiling is the share of one CPU that the compilers of a warm JVM use.
const maxCompiling = 0.05

// steady reports whether the last two turns were hardly faster than the two before, and all four compiled little. The
// rate alone is not enough: a JVM's rate can stay flat for seconds while its compiler occupies a CPU.
func steady(turns []sample) bool {
	const maxGain = 1.05
	if len(turns) < 4 {
		return false
	}
	t := turns[len(turns)-4:]
	compiling := (t[0].compiling + t[1].compiling + t[2].compiling + t[3].compiling) / 4
	return t[2].rate+t[3].rate <= maxGain*(t[0].rate+t[1].rate) && compiling <= maxCompiling
}

func rateOf(s sample) float64 { return s.rate }

func (r result) interval(q ratio, value func(sample) float64) (measure.Interval, bool) {
	return measure.RatioInterval(each(r.samples[q.to], value), each(r.samples[q.of], value))
}

func (r result) settled(ratios []ratio) bool {
	for _, q := range ratios {
		if i, ok := r.interval(q, rateOf); ok && !i.Within(r.precision) {
			return false
		}
	}
	return true
}

// cell formats the ratio of a value of two entrants.
func (r result) cell(q ratio, value func(sample) float64) string {
	if i, ok := r.interval(q, value); ok {
		return i.String()
	}
	return "-"
}

// ratioCell formats the ratio of two entrants' rates.
func (r result) ratioCell(q ratio) string {
	i, ok := r.interval(q, rateOf)
	switch {
	case !ok:
		return "-"
	case !i.Within(r.precision):
		return i.String() + " " + markUnsettled
	}
	return i.String()
}

// coldMark is the suffix for the i-th entrant's rate.
func (r result) coldMark(i int) string {
	compiling := each(r.samples[i], func(s sample) float64 { return s.compiling })
	if len(compiling) == 0 || r.steady[i] && measure.Median(compiling) <= maxCompiling {
		return ""
	}
	return " " + markCold
}
