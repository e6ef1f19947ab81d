//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func patternLiteral(pattern string) string { return "'" + strings.ReplaceAll(pattern, `\`, `\\`) + "'" }

func TestPatternSyntax(t *testing.T) {
	for _, c := range [][3]string{ // the pattern, a text and its first match
		{`\d+`, "٣12", "12"}, {`\w+`, "éa_1é", "a_1"}, {`\s+`, "\u00a0\t\r ", "\t\r "}, {`[\d\s]+`, "٣1 2", "1 2"},
		{`\W\D\S.[^a][^\w]`, "é東é東é東", "é東é東é東"}, {`\bb\b`, "abébé", "b"}, {`\Bb+`, "b abb", "bb"}, {`\<b.\>`, "abc bd", "bd"},
		{`\b{start}b\b{end}`, "ab b", "b"}, {`(?i)a+(?-i)b+`, "AaAbbB", "AaAbb"}, {`(?i)grüße`, "GRÜßE", "GRÜßE"},
		{`(?m)^b$`, "a\nb\nc", "b"}, {`(?mR)^b$`, "a\r\nb\r\n", "b"}, {`(?s)a.b`, "a\nb", "a\nb"}, {`(?U)a+`, "aa", "a"},
		{`(?x) a \x20 b # c`, "a b", "a b"}, {`\Aa{2,3}?`, "aaa", "aa"}, {`a\z`, "aa", "a"}, {`[[:alpha:]][[:^alpha:]]`, "aé", "aé"},
		{`(?P<x>a)(?<y>b)`, "ab", "ab"}, {`\x41\x{e9}\u6771\U00000042`, "Aé東B", "Aé東B"}, {`\/\-\"\#[\[\]]`, `/-"#]`, `/-"#]`},
		{`[]a]+[a-]`, "]a-", "]a-"}, {`a}]`, "a}]", "a}]"}, {`sam|samwise`, "samwise", "sam"}, {`(a)(b){0}`, "ab", "a"},
		{`^(a)(b){0}`, "ab", "a"}, {`(a*)(a*)(b){0}`, "aab", "aa"}, {``, "é", ""},
		{strings.Repeat("(", 48) + "a" + strings.Repeat(")", 48), "ba", "a"},
		{strings.Repeat("(?:b|", 30) + "a" + strings.Repeat(")", 30), "ca", "a"},
	} {
		literal, value := patternLiteral(c[0]), `{"s":`+quoted(c[1])+`,"want":`+quoted(c[2])+`}`
		condition := fmt.Sprintf("value.s matches %s and extract(value.s, %[1]s, 0) == value.want and extract(value.s, %[1]s) != 'no'", literal)
		becomes(t, load(t, "filter", `{"keep":`+quoted(condition)+`}`), value, "kept")
		becomes(t, load(t, "cel", `{"keep":`+quoted("value.s.matches("+literal+")")+`}`), value, "kept")
	}
	becomes(t, load(t, "filter", `{"keep":"value matches '^a.b$'"}`), "a\xffb", "kept", "a\xff\xffb", "dropped")
	expectResults(t, map[string]string{`extract(key, '(e)(u){0}', 2)`: "null", `replaceRegex('éa', '', '-')`: `"-é-a-"`})
}

func TestPatternsBeyondTheLimitsAreRefused(t *testing.T) {
	for pattern, want := range map[string]string{
		`((a{1000}){1000}){1000}`: "too large", `(.{1000}){1000}`: "too large", `\p{L}`: "not supported", `[\pL]`: "not supported",
		`(?=a)`: "not supported", `(a)\1`: "not supported", strings.Repeat("(", 5000) + strings.Repeat(")", 5000): "nested",
	} {
		refusals(t, "filter", map[string]string{`{"keep":` + quoted("key matches "+patternLiteral(pattern)) + `}`: want})
		refusals(t, "compute", map[string]string{`{"key":` + quoted("extract(key, "+patternLiteral(pattern)+")") + `}`: want})
	}
	// The deepest pattern in the deepest expression fits the stack.
	pattern := strings.Repeat("(", 64) + "e" + strings.Repeat(")", 64)
	expectResults(t, map[string]string{strings.Repeat("lower(", 48) + "extract(key, '" + pattern + "')" + strings.Repeat(")", 48): `"e"`})
}

// The automaton of the first pattern has a million states, and the others make a backtracker take exponential time.
func TestHostilePatternsStayBounded(t *testing.T) {
	rng, text := rand.New(rand.NewPCG(1, 2)), make([]byte, 100_000)
	for i := range text {
		text[i] = "ab"[rng.IntN(2)]
	}
	value := `{"s":"` + string(text) + `"}`
	for pattern, want := range map[string]string{`a[ab]{20}c`: "null", `^(a*b*)*c`: "null", `^(?:[ab]+)+([ab]*)$`: "0"} {
		becomes(t, load(t, "compute", `{"value":{"n":"length(extract(value.s, '`+pattern+`'))"}}`), value, `{"n":`+want+`}`)
	}
	g := load(t, "cel", `{"keep":"'a'.matches(value)"}`)
	for i := range 100 { // together, these patterns exceed the memory of an instance
		becomes(t, g, fmt.Sprintf(`"(b{1000}){%d}"`, 20+i%20), "dropped")
	}
}

func TestPatternsCostAboutAsMuchAsWords(t *testing.T) {
	values := slices.Repeat([]string{`{"log":"` + strings.Repeat("request 7 served in 12 ms by web-3; ", 10) + `"}`}, 20)
	words := fuel(t, "filter", `{"keep":"value.log contains 'timeout' or value.log contains 'refused' or value.log contains 'error'"}`, values)
	for _, pattern := range []string{`timeout|refused|error`, `(?i)\b(timeout|refused|error)\b`, `\w+@\w+\.com`, `.*fatal.*\d{5}`} {
		if cost := fuel(t, "filter", `{"keep":`+quoted("value.log matches "+patternLiteral(pattern))+`}`, values); cost > 4*words {
			t.Errorf("%s takes %d units of fuel, and three words %d", pattern, cost, words)
		}
	}
}

func TestValidateTestsPatternsAsTheLibraryDoes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, pattern := range []string{`^\S+$`, `^\s`, `\ba\b`, `^\w+$`, `\W`, `^[^\d]*$`, `^\p{L}+$`, `\cJ`, `(?i)^é`, `^.{2}$`} {
		s := schema{"items": schema{"pattern": pattern}}
		rules, library := load(t, "validate", validateConfig(t, s, false)), load(t, "validate", validateConfig(t, libraryOnly(s), false))
		var values []string
		for range 300 {
			text := ""
			for range rng.IntN(4) {
				text += anyText(rng, "a", "1", " ", "\n", "é", "É", "\u00a0", "٣")
			}
			values = append(values, "[7,"+anyText(rng, quoted(text), strconv.QuoteToASCII(text))+"]")
		}
		want := fates(library.Run(valueRecords(values)...))
		for i, got := range fates(rules.Run(valueRecords(values)...)) {
			if (got == "kept") != (want[i] == "kept") {
				t.Errorf("%s with %s: %s, but the library says %s", pattern, values[i], got, want[i])
			}
		}
	}
}

func TestAPatternAddsLittleToTheValidationOfALargeValue(t *testing.T) {
	values := []string{`{"id":"A-1","items":[` + strings.Repeat(`{"sku":"A-10001","qty":2,"name":"blue shirt"},`, 2000) + `{}]}`}
	cost := func(id, sku schema) int64 {
		s := schema{"properties": schema{"id": id, "items": schema{"items": schema{"properties": schema{"sku": sku}}}}}
		return fuel(t, "validate", validateConfig(t, s, true), values)
	}
	plain, pattern := schema{"type": "string"}, schema{"pattern": `^[A-Z]-\d+$`}
	none := cost(plain, plain)
	if one, each := cost(schema{"format": "regex"}, plain), cost(pattern, pattern); one > 2*none || each > 2*none {
		t.Errorf("fuel: %d for types, %d with one format, %d with a pattern for each item", none, one, each)
	}
}
