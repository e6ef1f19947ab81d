package csvjson

import (
	"testing"

	"pgregory.net/rapid"
)

func TestPlainNumbersFollowTheGeneralRule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cell := rapid.StringMatching(`[-+]?[01]{0,4}([.,][01]{0,4})?`).Draw(t, "cell")
		for _, decimal := range []rune{0, '.', ','} {
			for _, separator := range ",;" {
				got, err := toNumber(cell, decimal, separator)
				if want, wantErr := normalize(cell, decimal, separator); got != want || (err == nil) != (wantErr == nil) {
					t.Fatalf("decimal %q, separator %q: got %q, %v; want %q, %v", decimal, separator, got, err, want, wantErr)
				}
			}
		}
	})
}
