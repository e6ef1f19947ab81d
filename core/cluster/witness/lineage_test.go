package witness

import "testing"

func TestSupersedes(t *testing.T) {
	first := SuccessorID("ORIGIN", 1002)
	second := SuccessorID(first, 2004)
	for _, c := range []struct {
		cluster, other string
		want           bool
	}{
		{first, "ORIGIN", true}, {second, "ORIGIN", true}, {second, first, true},
		{"ORIGIN", first, false}, {first, first, false}, {first, "OTHER", false}, {"", "", false},
		{first, SuccessorID("ORIGIN", 1002), false},
	} {
		if Supersedes(c.cluster, c.other) != c.want {
			t.Errorf("%q supersedes %q: want %v", c.cluster, c.other, c.want)
		}
	}
}
