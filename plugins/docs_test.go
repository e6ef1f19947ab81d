//go:build !race

package plugins_test

import (
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/stream/builtin"
)

// TestDocumentedExamples runs what docs/ready-made.md shows: every configuration of a plugin's section, and what the table
// behind it says of values.
func TestDocumentedExamples(t *testing.T) {
	text, err := os.ReadFile("../docs/ready-made.md")
	if err != nil {
		t.Fatal(err)
	}
	sections := map[string]string{}
	for _, section := range strings.Split(string(text), "\n## ")[1:] {
		name, body, _ := strings.Cut(section, "\n")
		sections[name] = body
	}
	written := map[string]int64{"compute": 1769860800000} // the time in its example, which must not be in the future
	for _, name := range builtin.Names() {
		t.Run(name, func(t *testing.T) {
			blocks := strings.Split(sections[name], "\n```json\n")[1:]
			if len(blocks) == 0 {
				t.Fatal("docs/ready-made.md needs a section with this name and a json block")
			}
			for _, block := range blocks {
				config, rest, _ := strings.Cut(block, "\n```\n")
				g := load(t, name, config)
				g.SetTable("customers", map[string]string{"42": `{"name":"Ann","address":{"city":"Paris"}}`})
				becomesAt(t, g, written[name], documentedPairs(rest)...)
			}
		})
	}
}

// documentedPairs reads the table that begins a text: values, and what becomes of them.
func documentedPairs(text string) (pairs []string) {
	lines := strings.Split(strings.TrimLeft(text, "\n"), "\n")
	if !strings.HasPrefix(lines[0], "| value | becomes |") {
		return nil
	}
	for _, line := range lines[2:] {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		if len(cells) != 2 {
			break
		}
		pairs = append(pairs, strings.Trim(cells[0], "`"), strings.Trim(cells[1], "`"))
	}
	return pairs
}
