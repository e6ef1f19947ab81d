package client

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestIndexesAreReadAsAnyListOfNumbers(t *testing.T) {
	for _, text := range []string{`[0,17,65536]`, `[7]`, `[]`, `null`, `[1, 2 ]`, `[-1]`, `7`, `"7"`, `[[7]]`, `[1.5]`, `[1,"2,3"]`, `[99999999999999999999]`} {
		var got indexes
		var want []int
		err, wantErr := json.Unmarshal([]byte(text), &got), json.Unmarshal([]byte(text), &want)
		if (err == nil) != (wantErr == nil) || err == nil && !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
	}
}

func BenchmarkIndexes(b *testing.B) {
	text := []byte("[" + strings.Repeat("123,", 280) + "1]")
	for name, empty := range map[string]func() any{"reflection": func() any { return new([]int) }, "indexes": func() any { return new(indexes) }} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := json.Unmarshal(text, empty()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
