//go:build linux

package main

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// codeOutput invents the output of the section code. Every CPU ratio is 0.4, except those given as code/JOB. The throughput
// ratios are the worst of the page.
func codeOutput(ratios map[string]string) string {
	var text strings.Builder
	for _, language := range codeLanguages {
		for _, format := range codeJobs {
			name := fmt.Sprintf(format, language.name)
			ratio, cold := strings.CutSuffix(cmp.Or(ratios["code/"+name], "0.40 (0.35–0.45)"), " cold")
			fmt.Fprintf(&text, "`%s`: what.\n\n| System | Records per second | Ratio to Kafka | Server CPU per record, µs | CPU ratio to Kafka |\n"+
				"|---|---|---|---|---|\n| Wasmill (Kafka protocol), fsync | 9 k | 0.02 | 2.00 | %s |\n| Kafka 4 + Streams, no fsync | %s | - | 5.00 | - |\n\n",
				name, ratio, map[bool]string{false: "9 k", true: "9 k ‡"}[cold])
		}
	}
	return text.String()
}

// updateCode publishes a page, replaces its chapter on users' own code, and returns the page and that part of the README.
func updateCode(t *testing.T, ratios map[string]string) (page, part string) {
	t.Helper()
	dir, root := measured(t, origin{Commit: "abc"}, nil)
	check(t, publish(dir, root))
	headline, _, _ := strings.Cut(read(t, root, "README.md"), codeMarker)
	chosen, err := selectSections("code,client")
	check(t, err)
	chapters, err := chaptersOf(chosen)
	check(t, err)
	r := run{origin: origin{Commit: "def", Machine: "another host"}, root: root}
	r.dir, _ = measured(t, r.origin, ratios)
	check(t, r.updateChapters(chosen, chapters))
	part, ok := strings.CutPrefix(read(t, root, "README.md"), headline+codeMarker)
	if !ok {
		t.Errorf("the first table has changed:\n%s", part)
	}
	return read(t, root, pageFile), strings.TrimSuffix(part, endMarker+"end\n")
}

func TestOwnCodeIsPublished(t *testing.T) {
	page, part := updateCode(t, map[string]string{"code/total-go-avro": "0.55 (0.50–0.60)", "code/requests-go-untyped": "8.00 (7.00–9.00)"})
	for _, want := range []string{
		"| Go | 0.40 (0.35–0.45) | 0.55 (0.50–0.60) | 0.40 (0.35–0.45) |", "| `total-go-avro` | 2.00 | 5.00 | 0.02 |", "commit def on another host",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, want := range []string{"| Go | 0.40 | 0.55 | 0.40 |", "fields | 0.40 | 0.40 | 8.00 |", "1.70 times", "0.80 to consume"} {
		if !strings.Contains(part, want) {
			t.Errorf("no %q in:\n%s", want, part)
		}
	}
	if words := len(strings.Fields(part)); words > 120 {
		t.Errorf("the README's part has %d words", words)
	}
}

func TestRatiosToAColdPeerAreWithheld(t *testing.T) {
	page, part := updateCode(t, map[string]string{"code/total-rust": "0.11 (0.10–0.12) cold", "client/kafka": "9 ‡"})
	if strings.Contains(page+part, "0.11") || !strings.Contains(part, "| Rust | not warm | 0.40 | 0.40 |") || strings.Contains(part, "client") {
		t.Errorf("the README has:\n%s\nThe page is:\n%s", part, page)
	}
}
