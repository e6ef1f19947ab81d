//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var fieldOperand = regexp.MustCompile(`value\.\w`)

// withoutShortcuts hides the fields of an expression in calls, which only the general evaluation reads.
func withoutShortcuts(expression string) string {
	return fieldOperand.ReplaceAllString(expression, "coalesce($0, null)")
}

func TestShortcutsAgreeWithTheGeneralEvaluation(t *testing.T) {
	rng := rand.New(rand.NewPCG(13, 14))
	operand := func() string {
		return anyText(rng, randomDecimal(rng), randomDecimal(rng), fmt.Sprint(rng.IntN(9)-2), fmt.Sprint(int64(1)<<rng.IntN(63)-rng.Int64N(2)),
			anyText(rng, "null", "true", "-0", "3.0", "[1]", `"3"`, `""`, `"OK"`, `"ok"`, `"o\u004b"`, "\"o\u212a\"", `"a/b/é"`, `"2026-01-01"`))
	}
	values := make([]string, 4000)
	for i := range values {
		values[i] = fmt.Sprintf(`{"a":%s,"%s":%s}`, operand(), anyText(rng, "b", "b", "b", "b", "c", "a"), operand())
	}
	for _, expression := range []string{
		"value.a", "value.a * value.b * 0.908", "value.a - value.b + value.a", "-value.a % value.b", "value.a * 0.000000001 * value.b",
		"value.a < value.b", "value.a == value.b", "value.a + 1 >= value.b * 0.5", "value.a % 3 != 0", "value.a * 1 in [1, 2]",
		"if(value.a < 3, value.b, value.a >= 5 and value.b <= 4, 'both', value.a == 3, 1.50)", "hour(value.a) > minute(value.b)",
		"truncateTime(value.a, 10s)", "formatTime(value.a, '%Y %H')", "lower(value.a) == 'ok' or lower(value.b) == 'OK'",
		"concat(value.a, value.b, value.a)", "splitPart(value.a, '/', value.b)", "upper(value.a)",
	} {
		run := func(expression string) []string {
			return fates(load(t, "compute", `{"value":`+quoted(expression)+`}`).Run(valueRecords(values)...))
		}
		want := run(withoutShortcuts(expression))
		for i, got := range run(expression) {
			if got != want[i] {
				t.Fatalf("%s of %s is %s, want %s", expression, values[i], got, want[i])
			}
		}
	}
}

func TestShortcutsSaveFuel(t *testing.T) {
	values := slices.Repeat([]string{`{"a":12.5,"b":"Text"}`}, 100)
	for _, test := range []string{"value.a * 2 + value.a > 100", "lower(value.b) == 'x'"} {
		config := `{"keep":"` + strings.Repeat(test+" or ", 5) + test + `"}`
		if short, general := fuel(t, "filter", config, values), fuel(t, "filter", withoutShortcuts(config), values); short*2 > general {
			t.Errorf("%s takes %d units of fuel, and %d in the general evaluation", test, short, general)
		}
	}
}

// formatTime keeps its last result, so consecutive times lie on both sides of each kind of boundary.
func TestFormatTimeFollowsEachChange(t *testing.T) {
	rng := rand.New(rand.NewPCG(15, 16))
	for format, layout := range map[string]string{"%Y": "2006", "%m %d": "01 02", "%H": "15", "%H:%M": "15:04", "%S %d": "05 02", ".%f": ".000"} {
		var pairs []string
		for range 1000 {
			at := []int64{1, 1000, 60_000, 3_600_000, 86_400_000}[rng.IntN(5)]*(rng.Int64N(3)-1) - rng.Int64N(2)
			pairs = append(pairs, fmt.Sprintf(`{"a":%d}`, at), quoted(time.UnixMilli(at).UTC().Format(layout)))
		}
		becomes(t, load(t, "compute", `{"value":"formatTime(value.a, '`+format+`')"}`), pairs...)
	}
}

// Copies and comparisons have a method for each range of lengths.
func TestTextsOfEachLength(t *testing.T) {
	g := load(t, "compute", `{"value":{"a":"value.a","b":"trim(value.b)","less":"value.a < value.b"}}`)
	rng := rand.New(rand.NewPCG(17, 18))
	for length := range 140 {
		a := make([]byte, length)
		for i := range a {
			a[i] = 'a' + byte(rng.IntN(26))
		}
		var pairs []string
		for at := range length + 1 {
			b := string(a[:at]) + strings.Repeat("m", length-at)
			pairs = append(pairs, fmt.Sprintf(`{"a":%q,"b":%q}`, a, b), fmt.Sprintf(`{"a":%q,"b":%q,"less":%t}`, a, b, string(a) < b))
		}
		becomes(t, g, pairs...)
	}
}

// Up to 64 fields are placed with a bit set.
func TestAMissingFieldAmongMany(t *testing.T) {
	for _, count := range []int{63, 64, 65} {
		var settings, members []string
		for i := range count {
			settings, members = append(settings, fmt.Sprintf(`"f%d":"value.f%[1]d"`, i)), append(members, fmt.Sprintf(`"f%d":%[1]d`, i))
		}
		object := func(members []string) string { return "{" + strings.Join(members, ",") + "}" }
		g := load(t, "compute", `{"value":`+object(settings)+`}`)
		for i := range count {
			want := slices.Replace(slices.Clone(members), i, i+1, fmt.Sprintf(`"f%d":null`, i))
			becomes(t, g, object(slices.Delete(slices.Clone(members), i, i+1)), object(want))
		}
	}
}
