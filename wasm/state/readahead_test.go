package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestReadAheadAnswersAsItsBaseDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.Map(rapid.IntRange(0, 5*readAheadEntries), func(n int) string { return fmt.Sprintf("%04d", n) })
		base, step := mapBase{}, rapid.IntRange(1, 9).Draw(t, "step")
		for n := 0; n < 5*readAheadEntries; n += step {
			base[fmt.Sprintf("%04d", n)] = fmt.Append(nil, n)
		}
		ahead, last := readAhead{eager: rapid.Bool().Draw(t, "eager")}, ""
		for range 10 {
			from := rapid.OneOf(keys, rapid.SampledFrom([]string{last, last + "\x00"})).Draw(t, "from")
			to, most := keys.Draw(t, "to"), rapid.IntRange(1, 300).Draw(t, "most")
			var got, want []string
			into := func(found *[]string) func(key, value []byte) bool {
				return func(key, value []byte) bool {
					*found, last = append(*found, string(key)+"="+string(value)), string(key)
					return len(*found) < most
				}
			}
			err := ahead.scan(base, from, to, max(to, keys.Draw(t, "end")), into(&got))
			if _ = base.Scan(from, to, into(&want)); err != nil || !slices.Equal(got, want) {
				t.Fatalf("from %q to %s: got %v (%v), want %v", from, to, got, err, want)
			}
			key := keys.Draw(t, "key")
			if value, known := ahead.get([]byte(key)); known && !bytes.Equal(value, base[key]) {
				t.Fatalf("%s is %q, want %q", key, value, base[key])
			}
		}
	})
}

func TestReadAheadGrowsOnlyWhileItsEntriesAreUsed(t *testing.T) {
	const n = 8 * maxReadAheadEntries
	for stride, want := range map[int]int{1: maxReadAheadEntries, 5: readAheadEntries} {
		table, _ := evenKeys(2 * n)
		longest := 0
		for i := 0; i < n; i += stride {
			if value, _ := table.Stage("s").Get(numbered(2 * i)); !bytes.Equal(value, numbered(2*i)) {
				t.Fatalf("key %d has %q", 2*i, value)
			}
			longest = max(longest, len(table.reads.ahead.entries))
		}
		if longest != want {
			t.Errorf("stride %d: a scan read %d entries, want %d", stride, longest, want)
		}
	}
}
