//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// A value with the shape of an earlier value is compared with that shape instead of being parsed. The SDK's own tests
// run without SIMD, so this test repeats the comparison in the modules.
func TestKnownShapesChangeNoResult(t *testing.T) {
	g := generator{Rand: rand.New(rand.NewPCG(2, 5))}
	shapes := []string{
		`{"id":%s,"user":{"name":%s,"email":%s},"card":%s}`,
		`{"id":%s,"user":{"name":%s,"e\u006dail":%s},"card":[%s]}`,
		`{"card": %s, "user": [{"email": %s}, {"email": %s}], "card": %s}` + "\n",
	}
	padding := strings.Repeat(" ", 8<<10) // values of this size are always parsed
	var values, padded []string
	for range 3000 {
		primitive := func() string { return oneOf(g, validPrimitives...) }
		last := oneOf(g, primitive(), primitive(), oneOf(g, oddPrimitives...))
		value := fmt.Sprintf(oneOf(g, shapes...), primitive(), primitive(), primitive(), last)
		if g.IntN(4) == 0 {
			value = g.damage(value)
		}
		values, padded = append(values, value), append(padded, value+padding)
	}
	for name, config := range map[string]string{
		"redact":  `{"mask":["user.email"],"remove":["card"],"on_invalid":"drop"}`,
		"project": `{"fields":{"user":"user","mail":"user.email","card":"card"},"first_match":true,"on_invalid":"drop"}`,
	} {
		guest := load(t, name, config)
		for i, got := range fates(guest.Run(valueRecords(values)...)) {
			want := strings.TrimSuffix(fates(guest.Run(valueRecords(padded[i : i+1])...))[0], padding)
			refused := got == "dropped" || strings.HasPrefix(got, "rejected 1: the value is binary")
			if got != want || refused == json.Valid([]byte(values[i])) {
				t.Fatalf("%s: %q becomes %q, want %q", name, values[i], got, want)
			}
		}
	}
}
