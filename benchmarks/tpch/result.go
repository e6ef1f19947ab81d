package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
)

const (
	floatTolerance = 1e-12 // relative
	shownRows      = 10
)

// result is the expected rows of a query.
type result struct {
	Query  string
	Floats []string // the columns that DuckDB computes as floats; all others must be exact
	Rows   []json.RawMessage
}

// row is a form of a JSON object that ignores the order of members and the spelling of numbers.
type row struct {
	text   json.RawMessage
	exact  string
	floats []float64
}

func (r result) parse(text json.RawMessage) row {
	parsed := row{text: text}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var columns map[string]any
	if decoder.Decode(&columns) != nil {
		return parsed
	}
	for _, name := range r.Floats {
		if n, ok := columns[name].(json.Number); ok {
			f, _ := n.Float64() // infinite if it is out of range
			parsed.floats, columns[name] = append(parsed.floats, f), new(big.Rat)
		}
	}
	for name, value := range columns {
		switch v := value.(type) {
		case json.Number:
			columns[name], _ = new(big.Rat).SetString(string(v))
		case string:
			columns[name] = fmt.Sprintf("%q", v)
		}
	}
	parsed.exact = fmt.Sprint(columns) // sorted by name
	return parsed
}

func (a row) equal(b row) bool {
	return a.exact == b.exact &&
		slices.EqualFunc(a.floats, b.floats, func(x, y float64) bool { return math.Abs(x-y) <= floatTolerance*math.Abs(x) })
}

// compare returns an error with the rows that differ, unless got has each expected row equally often.
func (r result) compare(got []json.RawMessage) error {
	var missing, surplus []row
	for _, text := range got {
		surplus = append(surplus, r.parse(text))
	}
	for _, text := range r.Rows {
		want := r.parse(text)
		if i := slices.IndexFunc(surplus, want.equal); i >= 0 {
			surplus = slices.Delete(surplus, i, i+1)
		} else {
			missing = append(missing, want)
		}
	}
	if len(missing)+len(surplus) == 0 {
		return nil
	}
	return fmt.Errorf("%s has %d rows, want %d%s%s", r.Query, len(got), len(r.Rows), show("missing", missing), show("surplus", surplus))
}

func show(label string, rows []row) string {
	var text strings.Builder
	for _, r := range rows[:min(len(rows), shownRows)] {
		fmt.Fprintf(&text, "\n  %s: %s", label, r.text)
	}
	if len(rows) > shownRows {
		fmt.Fprintf(&text, "\n  %s: %d more", label, len(rows)-shownRows)
	}
	return text.String()
}
