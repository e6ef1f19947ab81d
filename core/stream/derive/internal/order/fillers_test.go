package order

import "testing"

func TestFillersLimit(t *testing.T) {
	cases{
		"rows for some records": {(&fillers{covered: 9}).limit(snapshot{next: 5}), limit{9, ""}},
		"rows for none":         {(&fillers{covered: 5}).limit(snapshot{next: 5, cause: "a filler is paused"}), limit{5, "a filler is paused"}},
	}.check(t)
}
