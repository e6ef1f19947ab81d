package main

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// scripted is an entrant whose turns take one second of a synctest clock.
func scripted(turn func(n int) sample) entrant {
	n := -1
	return entrant{"scripted", func() (sample, error) {
		time.Sleep(time.Second)
		n++
		return turn(n), nil
	}}
}

func TestMethod(t *testing.T) {
	m := method{rounds: 5, precision: 0.1, limit: time.Minute, warmLimit: 30 * time.Second}
	for name, c := range map[string]struct {
		turn       func(n int) sample
		cell, cold string
		rounds     int
	}{
		"constant": {func(int) sample { return sample{rate: 200} }, "2.00 (2.00–2.00)", "", 5},
		"warming":  {func(n int) sample { return sample{rate: float64(min(n+1, 10) * 20)} }, "2.00 (2.00–2.00)", "", 5},
		"compiling at a flat rate": {func(n int) sample {
			if n < 15 {
				return sample{rate: 50, compiling: 0.6}
			}
			return sample{rate: 200}
		}, "2.00 (2.00–2.00)", "", 5},
		"never compiled": {func(int) sample { return sample{rate: 200, compiling: 1} }, "2.00 (2.00–2.00)", " ‡", 5},
		"compiler pauses for two turns": {func(n int) sample {
			if n < 15 && n != 2 && n != 3 {
				return sample{rate: 50, compiling: 0.6}
			}
			return sample{rate: float64(50 + n/15*150)}
		}, "2.00 (2.00–2.00)", "", 5},
		"compiler resumes in the rounds": {func(n int) sample {
			return sample{rate: 200, compiling: float64(min(n/4, 1)) * 0.3}
		}, "2.00 (2.00–2.00)", " ‡", 5},
		"compiler resumes for ten turns": {func(n int) sample {
			if n >= 4 && n < 14 {
				return sample{rate: 50, compiling: 0.6}
			}
			return sample{rate: 200}
		}, "2.00 (2.00–2.00)", "", 5},
		"one outlier": {func(n int) sample {
			if n == 6 {
				return sample{rate: 20}
			}
			return sample{rate: 200}
		}, "2.00 (2.00–2.00)", "", 8},
		"noisy": {func(n int) sample { return sample{rate: float64(100 + n%2*200)} }, "2.00 (1.00–3.00) †", "", 30},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				base := scripted(func(int) sample { return sample{rate: 100} })
				r, err := m.run([]entrant{scripted(c.turn), base, {}}, []ratio{{0, 1}, {0, 2}})
				if err != nil {
					t.Fatal(err)
				}
				if cell := r.ratioCell(ratio{0, 1}); cell != c.cell || r.coldMark(0) != c.cold || r.rounds != c.rounds {
					t.Errorf("got %q, mark %q, %d rounds; want %q, %q, %d",
						cell, r.coldMark(0), r.rounds, c.cell, c.cold, c.rounds)
				}
				if r.ratioCell(ratio{0, 2}) != "-" || r.coldMark(2) != "" {
					t.Error("an absent entrant has figures")
				}
			})
		})
	}
}

func TestMethodWithoutLimitsRunsExactRounds(t *testing.T) {
	var order string
	named := func(name string) entrant {
		return entrant{name, func() (sample, error) { order += name; return sample{rate: 1}, nil }}
	}
	r, err := method{rounds: 3, precision: 0.1}.run([]entrant{named("a"), named("b")}, []ratio{{0, 1}})
	if cell := r.ratioCell(ratio{0, 1}); err != nil || order != "abbaab" || cell != "1.00 (1.00–1.00) †" {
		t.Errorf("order %q, ratio %q, error %v", order, cell, err)
	}
}

func TestMethodReportsFailedTurn(t *testing.T) {
	failure := errors.New("broker is gone")
	broken := entrant{"broken", func() (sample, error) { return sample{}, failure }}
	for _, m := range []method{{rounds: 1}, {rounds: 1, warmLimit: time.Hour}} {
		if _, err := m.run([]entrant{broken}, nil); !errors.Is(err, failure) {
			t.Errorf("%+v: %v", m, err)
		}
	}
}
