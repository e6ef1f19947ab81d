//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// output is what a section's command printed. The templates call its exported methods.
type output struct {
	Command string
	text    string
	origin  string // its commit and perhaps its host, or "" for those of the page
}

func readOutput(dir, name string) (output, error) {
	b, err := os.ReadFile(filepath.Join(dir, name+".out"))
	command, text, _ := strings.Cut(string(b), "\n")
	return output{Command: command, text: text}, err
}

// Shell is the command, quoted for a shell and folded into lines, and its commit unless that is the page's.
func (o output) Shell() string {
	const width = 100
	var b strings.Builder
	column := 0
	for i, word := range strings.Fields(o.Command) {
		if strings.ContainsAny(word, "^$|*") {
			word = "'" + word + "'"
		}
		if column > width/2 && strings.HasPrefix(word, "-") && column+len(word) > width*3/4 {
			b.WriteString(" \\\n ")
			column = 0
		}
		if i > 0 {
			word = " " + word
		}
		b.WriteString(word)
		column += len(word)
	}
	block := "```text\n" + b.String() + "\n```"
	if o.origin != "" {
		block += "\n\nMeasured at commit " + o.origin + "."
	}
	return block
}

// table is a Markdown table with the paragraph before it.
type table struct{ caption, text string }

func (t table) String() string { return strings.TrimSpace(t.caption + "\n\n" + t.text) }

// rows returns the cells of each row by their column's title.
func (t table) rows() (all []map[string]string) {
	cells := func(line string) []string { return strings.Split(strings.Trim(line, "| "), " | ") }
	lines := strings.Split(t.text, "\n")
	titles := cells(lines[0])
	for _, line := range lines[min(2, len(lines)):] {
		row := map[string]string{}
		for i, cell := range cells(line) {
			if i < len(titles) {
				row[titles[i]] = cell
			}
		}
		all = append(all, row)
	}
	return all
}

// banner matches the paragraphs in which a command names the machine or itself. The page has its own.
var banner = regexp.MustCompile(`^(\d+ processors |## )`)

func (o output) paragraphs() (all []string) {
	for p := range strings.SplitSeq(o.text, "\n\n") {
		if p = strings.TrimSpace(p); p != "" && !banner.MatchString(p) {
			all = append(all, p)
		}
	}
	return all
}

func (o output) tables() (all []table) {
	caption := ""
	for _, p := range o.paragraphs() {
		if strings.HasPrefix(p, "|") {
			all, p = append(all, table{caption, p}), ""
		}
		caption = p
	}
	return all
}

// Markdown is the whole output of a command that prints tables.
func (o output) Markdown() (string, error) {
	if len(o.tables()) == 0 {
		return "", fmt.Errorf("no table in the output of %s", o.Command)
	}
	return strings.Join(o.paragraphs(), "\n\n"), nil
}

// Job is the table of one job of benchmarks/peers.
func (o output) Job(name string) (table, error) {
	for _, t := range o.tables() {
		if strings.HasPrefix(t.caption, "`"+name+"`:") {
			return t, nil
		}
	}
	return table{}, fmt.Errorf("no job %s in the output of %s", name, o.Command)
}

// goResult matches a result of go test -bench: the name below the top level, and the pairs of value and unit.
var goResult = regexp.MustCompile(`(?m)^Benchmark\w+/(\S+?)(?:-\d+)?\s+\d+\s+(.+)$`)

// metric returns the benchmarks that report a unit, and the values of their runs.
func (o output) metric(unit string) (names []string, values map[string][]float64) {
	values = map[string][]float64{}
	for _, m := range goResult.FindAllStringSubmatch(o.text, -1) {
		name, fields := m[1], strings.Fields(m[2])
		if i := slices.Index(fields, unit); i > 0 {
			if v, err := strconv.ParseFloat(fields[i-1], 64); err == nil {
				if values[name] == nil {
					names = append(names, name)
				}
				values[name] = append(values[name], v)
			}
		}
	}
	return names, values
}

// Metrics is a table of the output of go test -bench, with a column per unit and a row per benchmark that reports
// the first unit.
func (o output) Metrics(title string, units ...string) (string, error) {
	names, _ := o.metric(units[0])
	if len(names) == 0 {
		return "", fmt.Errorf("no %s in the output of %s", units[0], o.Command)
	}
	text := fmt.Sprintf("| %s | %s |\n|---%s|", title, strings.Join(units, " | "), strings.Repeat("|---", len(units)))
	for _, name := range names {
		text += "\n| `" + name + "` |"
		for _, unit := range units {
			_, values := o.metric(unit)
			text += " " + metricCell(values[name]) + " |"
		}
	}
	return text, nil
}

func metricCell(values []float64) string {
	if len(values) == 0 {
		return "-"
	}
	i := measure.MedianInterval(values)
	if i.Median < 100 {
		return i.String()
	}
	return fmt.Sprintf("%.0f (%.0f–%.0f)", i.Median, i.Low, i.High)
}
