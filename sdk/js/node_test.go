//go:build !race

package js_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk"
	"github.com/wasmill/wasmill/sdk/conformance"
)

// comparison evaluates expressions with one bundle, in Node.js and in the broker's engine.
type comparison struct {
	dir, bundle string
	guest       *conformance.Guest
}

func command(t *testing.T, dir string, input []byte, name string, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env, cmd.Stdin, cmd.Stderr = dir, append(os.Environ(), "TZ=UTC", "LC_ALL=en_US.UTF-8"), bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return out
}

// newComparison builds a script of testdata/node as a user's project.
func newComparison(t *testing.T, script string, install bool) comparison {
	t.Helper()
	if testing.Short() {
		t.Skip("needs Node.js and npm")
	}
	dir := t.TempDir()
	if err := sdk.NewProject(dir, "my", "js"); err != nil {
		t.Fatal(err)
	}
	for to, from := range map[string]string{"my.js": script, "evaluate.js": "evaluate.js", "run.js": "run.js", "package.json": "package.json"} {
		if err := os.WriteFile(filepath.Join(dir, to), readFile(t, filepath.Join("testdata/node", from)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if install {
		command(t, dir, nil, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts")
	}
	p, err := sdk.OpenProject(dir)
	if err == nil {
		err = p.RunBuild(t.Context(), io.Discard)
	}
	if err != nil {
		t.Fatal(err)
	}
	g, err := conformance.Load(t, module(t, string(readFile(t, p.Output()))), `{}`)
	if err != nil {
		t.Fatal(err)
	}
	return comparison{dir, p.Output(), g}
}

// check requires the result of Node.js for each expression, except that some may be unsupported. It returns those results.
func (c comparison) check(t *testing.T, expressions []string, maxUnsupported int) []string {
	t.Helper()
	input, _ := json.Marshal(expressions)
	var want []string
	if err := json.Unmarshal(command(t, c.dir, input, "node", "run.js", c.bundle), &want); err != nil {
		t.Fatal(err)
	}
	var unsupported []string
	for i, expression := range expressions {
		result := c.guest.Run(record.Record{Value: []byte(expression)})
		switch {
		case len(result.Own) != 1:
			t.Errorf("%s: %+v", expression, result.Verdicts)
		case string(result.Own[0].Value) == "unsupported":
			unsupported = append(unsupported, expression)
		case string(result.Own[0].Value) != want[i]:
			t.Errorf("%s\n got %s\nwant %s", expression, result.Own[0].Value, want[i])
		}
	}
	if len(unsupported) > maxUnsupported {
		t.Errorf("%d of %d expressions are unsupported, such as %s", len(unsupported), len(expressions), unsupported[0])
	}
	return want
}

func TestLibrariesAgreeWithNode(t *testing.T) {
	expressions := strings.Split(strings.TrimSpace(string(readFile(t, "testdata/node/libraries.txt"))), "\n")
	for i, result := range newComparison(t, "libraries.js", true).check(t, expressions, 0) {
		if strings.HasPrefix(result, "throws") {
			t.Errorf("%s %s in Node.js", expressions[i], result)
		}
	}
}

// expressionSource makes random expressions. Its seed is fixed.
type expressionSource struct{ *rand.Rand }

// pick returns one of the choices, which are separated by |.
func (g expressionSource) pick(choices string) string {
	all := strings.Split(choices, "|")
	return all[g.IntN(len(all))]
}

// join returns up to most choices in a row, as a string literal.
func (g expressionSource) join(most int, choices string) string {
	var text string
	for range 1 + g.IntN(most) {
		text += g.pick(choices)
	}
	return strconv.Quote(text)
}

// options returns an object literal. An option has the form name:choices, and an empty choice omits it.
func (g expressionSource) options(options ...string) string {
	var members []string
	for _, option := range options {
		name, choices, _ := strings.Cut(option, ":")
		if value := g.pick(choices); value != "" {
			members = append(members, name+":"+value)
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

const locales = `undefined|"en-US"|"en"|["en-us"]|"en-GB"|"en-CA"|"sv-SE"|"sv"|"de-DE"|"de"|"fr-FR"|"fr"|"es"|"it"|"nl"|"pt-BR"|"pt"|"ja-JP"|"ja"`

func (g expressionSource) dateText() string {
	const tokens = "2026|07|7|1|31|13|0|99|49|123|0530|123456|0000000001234|-|-|/|:|:|.|,|+| | | |\u202f|T|Z|GMT|EST|CET|PM|am|Jul|" +
		"december|Wed|(a (b))|(|)|é|_"
	var texts []string
	for range 50 {
		texts = append(texts, g.join(8, tokens), strings.Join([]string{
			g.join(1, "2026-07-01|2026-02-30|2026-07|2026|-000001-01-01|+275760-09-13|7/1/26|1.7.2026|Wed, 1 Jul 2026|July 1, 2026|2026/7/1"),
			g.join(1, "T|T|t| | |, "),
			g.join(1, "23:30|9:05|12:00:00|24:00:00|23:59:60|09:15:00.25|09:15:00.250000|09:15:00,5|00:00:00.0123456789|09"),
			g.join(2, "||Z| |-05:00|+02:00|-0800|+05|-5|+0560| PM| AM| GMT| UTC+1| PDT| CEST| (local)"), g.join(1, strings.Repeat("|", 99)+tokens),
		}, "+"))
	}
	return "[" + strings.Join(texts, ",") + "].map(Date.parse)"
}

func (g expressionSource) dateFormat() string {
	const width = `||"numeric"|"2-digit"`
	common := []string{`hour12:||||true|false`, `hourCycle:||||||"h11"|"h12"|"h23"|"h24"`,
		`timeZone:|"UTC"|"Asia/Tokyo"|"America/New_York"|"Europe/London"|"Australia/Lord_Howe"|"Africa/Casablanca"|"America/Godthab"|` +
			`"+05:30"|"-03"|"-0000"|"-00:45"`}
	const required = `"numeric"|"2-digit"`
	date := []string{`weekday:||"short"|"long"`, `year:` + width, `month:|"short"|"long"|` + required, `day:|` + required + "|" + required}
	clock := []string{`hour:` + required, `minute:` + required, `second:` + required, `fractionalSecondDigits:|1|3`}
	options := g.options(slices.Concat(common, date[:4*min(g.IntN(4), 1)], clock[:g.IntN(5)], []string{
		`era:` + strings.Repeat("|", 20) + `"short"`, `timeZoneName:` + strings.Repeat("|", 20) + `"short"|"shortOffset"|"longOffset"`,
	})...)
	if g.IntN(4) == 0 {
		options = g.options(append(common, `dateStyle:||"short"|"medium"|"long"|"full"`, `timeStyle:|||"short"|"short"|"medium"|"long"`)...)
	}
	return fmt.Sprintf(g.pick(`new Date(%d).toLocaleString(%s, %s)|new Date(%d).toLocaleDateString(%s, %s)|`+
		`new Date(%d).toLocaleTimeString(%s, %s)|new Intl.DateTimeFormat(%[2]s, %[3]s).formatToParts(%[1]d)|`+
		`((o) => [%d, o.locale, o.timeZone, o.hourCycle, o.hour12])(new Intl.DateTimeFormat(%s, %s).resolvedOptions())`), g.Int64N(4e12), g.pick(locales), options)
}

func (g expressionSource) numberFormat() string {
	return fmt.Sprintf("[0, -0, 1.005, -0.0001, 999.9996, 1234.5, -98765.4321, 1e21, 5e-7, 12345678901234567890n, %v]"+
		".map((n) => n.toLocaleString(%s, %s))", g.NormFloat64()*1e6, g.pick(locales), g.options(`style:||"percent"|"currency"`,
		`currency:"USD"|"eur"|"JPY"|"CHF"|"SEK"`, `minimumFractionDigits:|||0|2|4`, `maximumFractionDigits:|||0|2|5|100|101`,
		`useGrouping:|||true|false`, `minimumIntegerDigits:||||2|5`))
}

func (g expressionSource) sort() string {
	var words []string
	for range 30 {
		words = append(words, g.join(4, "a|A|b|o|O|s|ss|S|z|ä|Ä|á|å|ö|ø|Ø|ß|ł|l|ç|c|ệ|e|0|1|2|10| |-|_|.|@"))
	}
	return fmt.Sprintf("[%s].sort((a, b) => a.localeCompare(b, %s, %s))", strings.Join(words, ","),
		g.pick(`undefined|"en"|"de"|"fr"`), g.options(`numeric:||true`, `sensitivity:||"base"|"accent"|"case"`))
}

func TestBuiltinsAgreeWithNode(t *testing.T) {
	c := newComparison(t, "builtins.js", false)
	g := expressionSource{rand.New(rand.NewPCG(1, 2))}
	repeat := func(n int, generate func() string) (all []string) {
		for range n {
			all = append(all, generate())
		}
		return all
	}
	t.Run("language", func(t *testing.T) {
		c.check(t, []string{
			`Object.groupBy([1, 2, 3], (n) => n % 2 ? "odd" : "even")`,
			`[...new Set([1, 2]).symmetricDifference(new Set([2, 3]))]`,
			`Iterator.from([1, 2, 3]).drop(1).map((n) => n * 2).toArray()`,
			`Promise.try(() => Array.fromAsync([Promise.resolve(1)]))`,
			`[RegExp.escape("a.b"), /(?i:a)b/.test("Ab"), /(?<n>a)|(?<n>b)/.exec("a").groups, /[\p{L}--[a-z]]/v.test("é")]`,
			`[Math.f16round(1.337), new Float16Array([0.1])[0]]`,
		}, 0)
	})
	t.Run("parse", func(t *testing.T) { c.check(t, repeat(300, g.dateText), 0) })

	cldr := bytes.TrimSpace(command(t, c.dir, nil, "node", "-p", "process.versions.cldr"))
	if !bytes.Contains(readFile(t, "../../wasm/javascript/core/locales.txt"), fmt.Appendf(nil, "CLDR %s.\n", cldr)) {
		t.Skipf("this Node.js has CLDR %s, whose formats differ from those of locales.txt", cldr)
	}
	t.Run("dates", func(t *testing.T) { c.check(t, repeat(2000, g.dateFormat), 600) })
	t.Run("numbers", func(t *testing.T) { c.check(t, repeat(300, g.numberFormat), 0) })
	t.Run("sort", func(t *testing.T) { c.check(t, repeat(100, g.sort), 0) })
	t.Run("zones", func(t *testing.T) {
		var all []string
		for zone := range strings.FieldsSeq(string(command(t, c.dir, nil, "node", "-p", `Intl.supportedValuesOf("timeZone").join(" ")`))) {
			if zone == "Antarctica/Troll" { // the database has no time for it before 2005
				continue
			}
			all = append(all, fmt.Sprintf(`[1971, 1985, 1999, 2012, 2026, 2100].flatMap((y) => [0, 6].map((m) => `+
				`new Date(Date.UTC(y, m, 15)).toLocaleString("en-US", {timeZone: %q, timeZoneName: "short"})))`, zone))
		}
		c.check(t, all, 0)
	})
}
