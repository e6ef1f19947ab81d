package csvjson

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// SummaryRows is the policy for rows of units or totals, which reports have but which are not data.
type SummaryRows string

// The policies. The zero value makes such a row an error, because data can look the same.
const (
	KeepSummaryRows SummaryRows = "keep"
	SkipSummaryRows SummaryRows = "skip"
)

var (
	errSummaryRow = errors.New("the row looks like units or totals, not data; set --summary-rows to skip or keep")
	totalLabel    = regexp.MustCompile(`(?i)^\s*(?:(?:grand |sub-?)?totals?|sum|summe|gesamt|totale|totaal)\s*:?\s*$`)
)

func hasDigit(cell string) bool { return strings.ContainsFunc(cell, unicode.IsDigit) }

// isTotal reports whether a row has a label such as "Total", followed only by numbers.
func isTotal(cells []string) bool {
	label := slices.IndexFunc(cells, func(cell string) bool { return !isBlank(cell) })
	if c := cells[label][0] | 0x20; c != 't' && c != 's' && c != 'g' && c != ' ' { // most rows need no regular expression
		return false
	}
	rest := cells[label+1:]
	return !slices.ContainsFunc(rest, func(cell string) bool { return !hasDigit(cell) && !isBlank(cell) }) && filled(rest) > 0 &&
		totalLabel.MatchString(cells[label])
}

// unitsLine returns the line of the first row if it has only text, in columns that otherwise have only numbers.
func unitsLine(data []sampleRow) int {
	if len(data) < 3 || slices.ContainsFunc(data[0].cells, looksLikeData.MatchString) {
		return 0
	}
	for column, cell := range data[0].cells {
		hasText := func(r sampleRow) bool {
			return !isTotal(r.cells) && (column >= len(r.cells) || !looksLikeData.MatchString(r.cells[column]))
		}
		if !isBlank(cell) && slices.ContainsFunc(data[1:], hasText) {
			return 0
		}
	}
	return data[0].line
}
