//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// corpusFormats lists the forms of the templates' placeholders. Upper-case names are personal data and the others are
// harmless. In a form, # is a digit, N is a digit from 2 to 9, H is a hexadecimal digit and L is a Luhn check digit.
// The templates and forms are model-written; they are not a sample of production data.
var corpusFormats = map[string][]string{
	"MAIL": {"ann##@example.org", "j.o'neil+#@mail.example.com", "jürgen_#@bücher.example", "N######@example.net"},
	"PAN":  {"4##############L", "53#############L", "37############L", "6011###########L", "62################L"},
	"CARD": {
		"4### #### #### ###L", "51##-####-####-###L", "34## ###### ####L", "4##############L", "23#############L",
		"353# #### #### ###L", "36## ###### ###L", "4###\u00a0####\u00a0####\u00a0###L",
	},
	"PHONE": {
		"+1 N## N## ####", "+1 (N##) N##-####", "(N##)N##-####", "1-N##-N##-####", "N##.N##.####", "+4917########",
		"+44 20 #### ####", "+33 6 ## ## ## ##", "+49 (0)30 N#######", "+91 9#### #####", "+7 9## ###-##-##",
		"+81-90-####-####", "+55 11 9####-####",
	},
	"LOCAL":   {"017# #######", "06 ## ## ## ##", "N##N######", "(020) #### ####", "090-####-####", "13#########"},
	"IP4":     {"203.0.113.N#", "10.#.1##.N", "192.168.N#.1##"},
	"IP6":     {"2001:db8::HHHH", "2001:db8:HHH:HH:HHHH:HHHH:H:HHHH", "fe80::HHHH:HHHH", "::ffff:10.0.N.N#"},
	"n":       {"N", "N#", "N##", "N###", "1####"},
	"price":   {"N.##", "N##.##", "N#####.##"},
	"float":   {"N#.##############", "-N#.###############", "0.################", "N.###############e-7"},
	"signed":  {"+N#.######", "+1##.########", "-N#.######"},
	"comma":   {"N#,##############", "-N,###############"},
	"millis":  {"17###########"},
	"nanos":   {"17#################"},
	"id16":    {"N###############"},
	"int64":   {"N##################", "N#################"},
	"imei":    {"35############L", "86############L"},
	"ean":     {"40##########G", "50##########G"}, // G is the EAN check digit
	"iban":    {"DE## #### #### #### #### ##", "AT## #### #### #### ####"},
	"uuid":    {"HHHHHHHH-HHHH-4HHH-8HHH-HHHHHHHHHHHH", "########-####-4###-9###-############"},
	"hex":     {"HHHHHHHHHHHHHHHHHHHHHHHHHHHHHHHH"},
	"mac":     {"HH:HH:HH:HH:HH:HH"},
	"version": {"1##.0.0.0", "N.#.#.N#", "N.#.#"},
	"expiry":  {"0N/2#", "12/203#"},
}

var corpusTimeLayouts = map[string]string{
	"iso": time.RFC3339Nano, "date": time.DateOnly, "time": time.TimeOnly, "dmy": "02.01.2006",
	"clf": "02/Jan/2006:15:04:05 -0700", "compact": "20060102150405",
}

func fillPlaceholder(rng *rand.Rand, name string) string {
	if layout, ok := corpusTimeLayouts[name]; ok {
		return time.Unix(0, 16e17+rng.Int64N(3e17)).In(time.FixedZone("", 3600*rng.IntN(12))).Format(layout)
	}
	if plain, ok := strings.CutPrefix(name, "URL"); ok {
		return url.QueryEscape(fillPlaceholder(rng, plain))
	}
	if plain, ok := strings.CutPrefix(name, "WIDE"); ok {
		return strings.Map(fullWidth, fillPlaceholder(rng, plain))
	}
	forms := corpusFormats[name]
	text := []byte(forms[rng.IntN(len(forms))])
	for i, c := range text {
		switch c {
		case '#':
			text[i] = "0123456789"[rng.IntN(10)]
		case 'N':
			text[i] = "23456789"[rng.IntN(8)]
		case 'H':
			text[i] = "0123456789abcdef"[rng.IntN(16)]
		case 'L':
			text[i] = checkDigit(text[:i], func(d int) int { return 2*d%10 + d/5 })
		case 'G':
			text[i] = checkDigit(text[:i], func(d int) int { return 3 * d })
		}
	}
	return string(text)
}

func fullWidth(r rune) rune {
	if r > ' ' && r <= '~' {
		return r + 0xfee0
	}
	return r
}

// checkDigit applies weigh to every second digit, starting with the last.
func checkDigit(text []byte, weigh func(int) int) byte {
	sum, weighted := 0, true
	for _, c := range slices.Backward(text) {
		if d := int(c) - '0'; d >= 0 && d <= 9 {
			if weighted {
				d = weigh(d)
			}
			sum, weighted = sum+d, !weighted
		}
	}
	return "0987654321"[sum%10]
}

// span is a byte range of an event without its double quotes, which masking adds to a JSON number.
type span struct{ start, end int }

func (s span) overlaps(o span) bool { return s.start < o.end && o.start < s.end }
func (s span) within(o span) bool   { return o.start <= s.start && s.end <= o.end }

func withoutQuotes(text string) string { return strings.ReplaceAll(text, `"`, "") }

type corpusEvent struct {
	text               string
	personal, harmless []span
}

func generateEvent(rng *rand.Rand, template string) corpusEvent {
	parts := strings.Split(template, "«")
	e := corpusEvent{text: parts[0]}
	for _, part := range parts[1:] {
		name, rest, _ := strings.Cut(part, "»")
		value, start := fillPlaceholder(rng, name), len(withoutQuotes(e.text))
		if name == strings.ToUpper(name) {
			e.personal = append(e.personal, span{start, start + len(value)})
		} else {
			e.harmless = append(e.harmless, span{start, start + len(value)})
		}
		e.text += value + rest
	}
	return e
}

// maskedSpans aligns the output with the input to find the ranges that were replaced by §.
func maskedSpans(t *testing.T, input, output string) (masked []span) {
	t.Helper()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(withoutQuotes(output)), "§", "(.+?)") + "$"
	at := regexp.MustCompile(pattern).FindStringSubmatchIndex(withoutQuotes(input))
	if at == nil {
		t.Fatalf("%s changed outside the masks: %s", input, output)
	}
	for pair := range slices.Chunk(at[2:], 2) {
		masked = append(masked, span{pair[0], pair[1]})
	}
	return masked
}

// corpusScore counts a personal value as found only if all of it is masked, and a mask as correct only if it covers
// nothing else.
type corpusScore struct{ personal, found, masks, correct, harmless, changed int }

func (s *corpusScore) add(e corpusEvent, masked []span) {
	count := func(spans, others []span, related func(span, span) bool) (n int) {
		for _, a := range spans {
			if slices.ContainsFunc(others, func(b span) bool { return related(a, b) }) {
				n++
			}
		}
		return n
	}
	s.personal += len(e.personal)
	s.masks += len(masked)
	s.harmless += len(e.harmless)
	s.found += count(e.personal, masked, span.within)
	s.correct += count(masked, e.personal, span.within)
	s.changed += count(e.harmless, masked, span.overlaps)
}

func scoreCorpus(t *testing.T, name string) (score corpusScore) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("testdata/pii-%s.txt", name))
	if err != nil {
		t.Fatal(err)
	}
	g, rng := load(t, "pii", `{"replacement":"§"}`), rand.New(rand.NewPCG(1, 2))
	for _, template := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		wrong, example := 0, ""
		for range 200 {
			e := generateEvent(rng, template)
			result := g.Run(record.Record{Value: []byte(e.text)})
			if len(result.Own) != 1 {
				t.Errorf("%s: %+v", e.text, result.Verdicts)
				break
			}
			output := string(result.Own[0].Value)
			masked := maskedSpans(t, e.text, output)
			score.add(e, masked)
			if !slices.Equal(masked, e.personal) {
				wrong, example = wrong+1, e.text+" => "+output
			}
		}
		if wrong > 0 {
			t.Logf("%d wrong, such as %s", wrong, example)
		}
	}
	return score
}

// TestPIICorpus measures the figures in docs/ready-made.md and prints them with -v.
func TestPIICorpus(t *testing.T) {
	for _, name := range []string{"development", "second", "fresh"} {
		t.Run(name, func(t *testing.T) {
			s := scoreCorpus(t, name)
			recall, precision := 100*float64(s.found)/float64(s.personal), 100*float64(s.correct)/float64(s.masks)
			t.Logf("recall %.2f %%, precision %.2f %%: %+v", recall, precision, s)
			if recall < 99.9 || precision < 99.9 || s.changed > 0 {
				t.Error("want a recall and a precision of 99.9 %, and no harmless value changed")
			}
		})
	}
}
