package conformance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// StateRunner checks the store of an SDK's native test runner against the state vectors. run starts the example "state"
// and returns the values of all outputs. Each step is the line "TIMESTAMP,KEY,VALUE". If traps is false, the steps that
// trap are left out.
func StateRunner(t *testing.T, file string, traps bool, run func(steps []string) []string) {
	for _, v := range stateVectors(t, file) {
		var steps, want []string
		for _, s := range v.Steps {
			if traps || s[2] != "trap" && !strings.HasPrefix(s[2].(string), "expire -") {
				steps = append(steps, fmt.Sprintf("%v,%s,%s", s[:3]...))
			}
			for _, output := range s[3:] {
				want = append(want, output.(string))
			}
		}
		if got := run(steps); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", v.Name, got, want)
		}
	}
}
