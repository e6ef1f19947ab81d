package tablesink

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"unicode/utf8"
)

// Fit says how well a column holds a value.
type Fit uint8

// The degrees of fit.
const (
	Unfit Fit = iota
	Held
	Approximated // the column has the nearest value
)

// HeldIf returns Held or Unfit.
func HeldIf(ok bool) Fit {
	if ok {
		return Held
	}
	return Unfit
}

// escapes matches a pair of surrogates, the start of an unpaired one, or the start of another escape.
var escapes = regexp.MustCompile(`\\u[dD][89abAB]..\\u[dD][c-fC-F]|\\u[dD][89a-fA-F]|\\.`)

// HasUnpairedSurrogate reports whether U+FFFD in the text of a JSON string has replaced a part of it.
func HasUnpairedSurrogate(quoted, text []byte) bool {
	return len(text)+len(`""`) != len(quoted) && bytes.ContainsRune(text, utf8.RuneError) &&
		slices.ContainsFunc(escapes.FindAll(quoted, -1), func(escape []byte) bool { return len(escape) == len(`\ud8`) })
}

// IsJSON checks what jsondoc leaves to the reader: strings and numbers.
func IsJSON(text []byte) bool { return utf8.Valid(text) && json.Valid(text) }
