//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

var (
	operandNames = []string{"a", "b-c", "é", "名", "$d", "@e", "value", "key", "and", "f_1", "odd key", "it's", `"q"`, `x\y`, "p.q", "r]", "*"}
	bareName     = regexp.MustCompile(`^[\pL\w$@-]+$`)
)

// spellOperand writes a member of the value in one of the ways that the plugins accept. Arithmetic refuses a bare name with a dash.
func spellOperand(rng *rand.Rand, name string, arithmetic bool) string {
	space := func() string { return []string{"", "", " ", "\n", "\u00a0"}[rng.IntN(5)] }
	root := []string{"value", "$"}[rng.IntN(2)]
	if bareName.MatchString(name) && (!arithmetic || !strings.Contains(name, "-")) && rng.IntN(2) == 0 {
		return root + space() + "." + space() + name
	}
	quote := []string{"'", `"`}[rng.IntN(2)]
	if rng.IntN(2) == 0 { // a backslash before a letter needs no escape
		name = strings.ReplaceAll(name, `\`, `\\`)
	}
	return root + space() + "[" + space() + quote + strings.ReplaceAll(name, quote, `\`+quote) + quote + space() + "]"
}

// The broker finds the operands of a condition without running the plugin. Both must read the same members.
func TestBrokerAndPluginAgreeOnOperands(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	forms := []string{"%s == 1", "1-%s == 0", "abs(%s)*2 > 1", "(%s)in[1]", "%s exists", "%s == 1 and 'value.z' != \"$['z']\"", "not 1e0 != %s"}
	for range 150 {
		var read, tests []string
		value := map[string]int{}
		for _, i := range rng.Perm(len(operandNames))[:1+rng.IntN(3)] {
			name := operandNames[i]
			read, value[name] = append(read, name), 1
			form := forms[rng.IntN(len(forms))]
			tests = append(tests, fmt.Sprintf(form, spellOperand(rng, name, !strings.HasPrefix(form, "%s"))))
		}
		config := `{"keep":` + quoted(strings.Join(tests, " and ")) + `}`
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if got := fates(load(t, "filter", config).Run(record.Record{Value: text})); got[0] != "kept" {
			t.Errorf("%s: the plugin does not read %q: %s", config, read, got)
		}
		var found []string
		for _, path := range builtin.Describe("filter", []byte(config)).Paths {
			found = append(found, strings.Join(path.Readings[0], "/"))
		}
		if !slices.Equal(found, read) {
			t.Errorf("%s: the broker finds %q, want %q", config, found, read)
		}
	}
}
