package immutable_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// TestMapIsAMap compares a history of maps with copies of ordinary ones: each stays what it was, and what differs
// between any two of them is found.
func TestMapIsAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		history := []immutable.Map[int, int]{{}}
		models := []map[int]int{{}}
		keys := rapid.IntRange(0, 600)
		for range rapid.IntRange(0, 100).Draw(t, "changes") {
			from := rapid.IntRange(0, len(history)-1).Draw(t, "from")
			m, model := history[from], maps.Clone(models[from])
			switch key := keys.Draw(t, "key"); rapid.IntRange(0, 4).Draw(t, "change") {
			case 0:
				m = m.Without(key)
				delete(model, key)
			case 1:
				model = rapid.MapOf(keys, keys).Draw(t, "entries")
				m = immutable.Of(model)
			default:
				value := keys.Draw(t, "value")
				m = m.With(key, value)
				model[key] = value
			}
			history, models = append(history, m), append(models, model)
		}
		for i, m := range history {
			if got := maps.Collect(m.All()); !maps.Equal(got, models[i]) || m.Len() != len(models[i]) {
				t.Fatalf("map %d has %v and says that it has %d entries, want %v", i, got, m.Len(), models[i])
			}
			for key := range 10 {
				if got, ok := m.Lookup(key); got != models[i][key] || ok != has(models[i], key) || got != m.Get(key) {
					t.Fatalf("map %d has %d for %d, %v", i, got, key, ok)
				}
			}
		}
		a := rapid.IntRange(0, len(history)-1).Draw(t, "a")
		b := rapid.IntRange(0, len(history)-1).Draw(t, "b")
		got := slices.Sorted(immutable.Differing(history[a], history[b], func(a, b int) bool { return a == b }))
		var want []int
		for key := range 601 {
			if models[a][key] != models[b][key] || has(models[a], key) != has(models[b], key) {
				want = append(want, key)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v differ, want %v", got, want)
		}
	})
}

func has(m map[int]int, key int) bool { _, ok := m[key]; return ok }

// TestChangeCostsWhatItChanges: a change of a large map compares and copies a small part of it, and reading one
// allocates nothing.
func TestChangeCostsWhatItChanges(t *testing.T) {
	const entries = 20_000
	all := map[string]int{}
	for i := range entries {
		all[fmt.Sprint("topic-", i)] = i
	}
	m := immutable.Of(all)
	if n := testing.AllocsPerRun(100, func() { m.Get("topic-7") }); n != 0 {
		t.Errorf("a look-up allocates %v times", n)
	}
	changed, compared := m.With("new", 1).Without("topic-7"), 0
	for range immutable.Differing(m, changed, func(a, b int) bool { compared++; return a == b }) {
	}
	if compared > entries/20 {
		t.Errorf("%d of %d entries are compared to find two", compared, entries)
	}
}
