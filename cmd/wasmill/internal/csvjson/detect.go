package csvjson

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

const (
	separators = ",;\t|"
	sampleRows = 50
)

var (
	separatorLine = regexp.MustCompile(`^"?(?i:sep)=([\t,;|:^~])"?\n$`)
	// Numbers, dates, times and e-mail addresses.
	looksLikeData = regexp.MustCompile(`^\s*(?:[-+]?\d[-\d.,:/+ TZ]*|[\w.+-]+@\w[\w.-]*)\s*$`)
)

type sampleRow struct {
	line  int
	cells []string
}

// sample is the start of a file, read with one separator, without blank rows.
type sample struct {
	separator rune
	rows      []sampleRow
	width     int // the most common number of cells above one; 0 if the rows do not form a table
	score     int // rows with that width
}

// detect finds the separator and the header.
func detect(t *text, o Options) (layout, error) {
	t.startRow()
	first, _ := bufio.NewReader(&replay{text: t}).ReadString('\n') // the samples get the same error
	candidates, from := separators, max(o.HeaderLine, 1)
	if match := separatorLine.FindStringSubmatch(first); match != nil {
		candidates, from = match[1], max(from, 2)
	}
	if o.Separator != 0 {
		candidates = string(o.Separator)
	}
	var samples []sample
	for _, separator := range candidates {
		s, err := readSample(t, separator, from)
		if err != nil {
			return layout{}, err
		}
		samples = append(samples, s)
	}
	slices.SortStableFunc(samples, func(a, b sample) int { return b.score - a.score })
	best := samples[0]
	for _, other := range samples[1:] {
		if other.score < best.score || other.score == 0 {
			break
		}
		if other.width == samples[0].width {
			return layout{}, ambiguous(best.separator, other.separator)
		}
		if other.width > best.width {
			best = other
		}
	}
	l, err := best.layout(o, from)
	if err != nil {
		return l, err
	}
	return l, l.checkNames()
}

func ambiguous(a, b rune) error {
	return fmt.Errorf("the separator could be %q or %q; set --separator", a, b)
}

func readSample(t *text, separator rune, from int) (sample, error) {
	s := sample{separator: separator}
	r := csv.NewReader(&replay{text: t})
	r.Comma, r.FieldsPerRecord, r.LazyQuotes = separator, -1, true // titles need not be valid CSV
	for t.startRow(); len(s.rows) < sampleRows; {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil && (len(s.rows) == 0 || t.err != nil) {
			return s, err
		}
		if err != nil {
			break // the sample is large enough
		}
		line, _ := r.FieldPos(0)
		if line < from || filled(cells) == 0 {
			continue
		}
		if err := t.check(cells, line); err != nil {
			return s, err
		}
		s.rows = append(s.rows, sampleRow{line, cells})
	}
	s.measure()
	return s, nil
}

func (s *sample) measure() {
	counts := map[int]int{}
	for _, r := range s.rows {
		if n := len(r.cells); n > 1 {
			if counts[n]++; counts[n] >= s.score {
				s.width, s.score = n, counts[n]
			}
		}
	}
	// In a file with one column, a separator appears in only a few cells.
	first := slices.IndexFunc(s.rows, func(r sampleRow) bool { return len(r.cells) > 1 })
	if first > 0 && (s.score == 1 && len(counts) == 1 || 2*s.score < len(s.rows)-first) {
		s.width, s.score = 0, 0
	}
}

func (s *sample) layout(o Options, from int) (layout, error) {
	l := layout{separator: s.separator, firstLine: from}
	switch {
	case o.HeaderLine > 0 && (len(s.rows) == 0 || s.rows[0].line != o.HeaderLine):
		return l, fmt.Errorf("no row starts on line %d; correct --header-line", o.HeaderLine)
	case o.HeaderLine > 0:
		l.setHeader(s.rows[0], s.rows[1:])
	case o.Columns != nil:
		l.header = o.Columns
		if len(s.rows) == 0 || !l.isHeader(s.rows[0].cells) {
			l.header = nil
		}
	case len(s.rows) > 0:
		at, err := s.findHeader()
		if err != nil {
			return l, err
		}
		l.setHeader(s.rows[at], s.rows[at+1:])
	}
	if o.Columns != nil {
		l.names = o.Columns
	}
	return l, nil
}

// findHeader returns the first row that is as wide as the table. The rows above it must clearly be titles.
func (s *sample) findHeader() (int, error) {
	at := 0
	if width := s.usualExtent(); width > 1 {
		at = slices.IndexFunc(s.rows, func(r sampleRow) bool { return spansColumns(r) && extent(r.cells) >= width })
	}
	header := s.rows[at]
	const remedy = "set --header-line, or --columns if the file has no header"
	for _, title := range s.rows[:at] {
		if spansColumns(title) && 2*filled(title.cells) > filled(header.cells) {
			return 0, fmt.Errorf("line %d has fewer cells than later rows and could be a title or the header; %s",
				title.line, remedy)
		}
		for _, other := range separators {
			if other != s.separator && contains(title, other) && contains(header, other) {
				return 0, ambiguous(s.separator, other)
			}
		}
	}
	if i := slices.IndexFunc(header.cells, looksLikeData.MatchString); i >= 0 {
		return 0, fmt.Errorf("line %d looks like data, not a header: it contains %q; %s",
			header.line, header.cells[i], remedy)
	}
	if rest := s.rows[at+1:]; len(rest) > 1 && rest[0].line > header.line+1 && rest[1].line == rest[0].line+1 &&
		!slices.ContainsFunc(rest[0].cells, looksLikeData.MatchString) {
		return 0, fmt.Errorf("the header could be on line %d or %d; %s", header.line, rest[0].line, remedy)
	}
	return at, nil
}

// usualExtent is the median extent of the rows with several values, or 0 if the file has one column.
func (s *sample) usualExtent() int {
	var extents []int
	for _, r := range s.rows {
		if spansColumns(r) {
			extents = append(extents, extent(r.cells))
		}
	}
	if s.width == 0 || len(extents) == 0 {
		return 0
	}
	slices.Sort(extents)
	return extents[len(extents)/2]
}

// spansColumns reports whether a row has several values.
func spansColumns(r sampleRow) bool { return filled(r.cells) > 1 }

func contains(r sampleRow, c rune) bool {
	return slices.ContainsFunc(r.cells, func(cell string) bool { return strings.ContainsRune(cell, c) })
}
