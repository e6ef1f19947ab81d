package setups

import (
	"encoding/json"
	"fmt"
	"math/bits"
)

// checkWindows waits for the result of each window that must have an event, and then repeats the comparison with them.
func (r *flowRun) checkWindows(out outcomes) {
	report := r.reporter(r.windows.name)
	out.late = r.readLate(r.windows)
	r.until("wait for the windows", func() error {
		if _, err := r.describe(r.windowStep()); err != nil {
			return err
		}
		out.windows = r.readWindows(report)
		for _, e := range r.ledger.events {
			if _, mismatch := r.explain(e, out); mismatch != "" && out.windows[e.window()] == 0 && !r.failed() {
				d, _ := r.describe(r.windowStep())
				return fmt.Errorf("window %+v has no result: %s", e.window(), asJSON(d))
			}
		}
		return nil
	})
	r.compare(&r.ledger, out, report)
	r.checkAbsorbed(out)
	for _, e := range r.ledger.events {
		out.windows[e.window()] &^= e.Bit
	}
	for w, rest := range out.windows {
		if rest != 0 {
			report(checkWindows, "no acknowledged event explains the bits %b of window %+v", rest, w)
		}
	}
}

// checkAbsorbed accounts for the events whose windows are still open.
func (r *flowRun) checkAbsorbed(out outcomes) {
	want := int64(len(those(r.ledger.events, func(e *sentEvent) bool {
		j, _ := r.explain(e, out)
		_, reached := j.at[r.windows]
		return reached && !out.late[e.ID]
	})))
	r.until("read the account of the windows", func() error {
		d, err := r.describe(r.windowStep())
		switch {
		case err != nil || r.failed():
			return err
		case d.Account == nil || d.Account.Absorbed.Records < want:
			return fmt.Errorf("want %d absorbed records in %s", want, asJSON(d.Account))
		case d.Account.Absorbed.Records > want:
			r.reporter(d.Name)(checkAccount, "want %d absorbed records in %s", want, asJSON(d.Account))
		}
		return nil
	})
}

// readLate returns the events in the default dead-letter topic of the step that writes some results.
func (r *flowRun) readLate(results *topic) map[int]bool {
	name, late := "dead-letters.derivation."+r.writerOf(results).name, map[int]bool{}
	for _, a := range r.arrivals(name, 1, "HTTP consumer") {
		got, err := parseItem(a.value)
		if e := r.ledger.event(got.ID); err != nil || e == nil || !e.behind || late[e.ID] {
			r.reporter(name)(checkLetters, "%+v is repeated, or is no event behind the grace period", a)
		}
		late[got.ID] = true
	}
	return late
}

func (r *flowRun) readWindows(report reportFunc) map[window]int64 {
	sums := map[window]int64{}
	for _, a := range r.arrivals(r.windows.name, r.windows.partitions, "HTTP consumer") {
		var result struct {
			Start  int64
			Count  int
			Fields struct{ Bit struct{ Sum int64 } }
		}
		err := json.Unmarshal([]byte(a.value), &result)
		w, sum := window{Key: a.key, Start: result.Start}, result.Fields.Bit.Sum
		if err != nil || sums[w] != 0 || bits.OnesCount64(uint64(sum)) != result.Count {
			report(checkWindows, "%+v is a second result of its window, or counts an event twice", a)
		}
		sums[w] |= sum
	}
	return sums
}
