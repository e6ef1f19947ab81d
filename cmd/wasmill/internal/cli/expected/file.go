package expected

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Line is a record of a file of expected output.
type Line struct {
	Record
	Number int
}

// Output is a record that stages have written.
type Output struct {
	client.DryRunOutput
	Input int // the number of the record that it comes from
}

// Parse reads a file with one value per line, or one Record if ndjson is set.
func Parse(text []byte, ndjson bool) (lines []Line, err error) {
	for number, text := range recordtext.Lines(text) {
		line := Line{Number: number}
		switch {
		case ndjson:
			err = line.parse(text)
		case !utf8.Valid(text):
			line.ValueB64 = text
		case bytes.ContainsAny(text[:1], "{[") && json.Valid(text):
			line.Value = text
		default:
			line.Value, err = json.Marshal(string(text))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		lines = append(lines, line)
	}
	return lines, nil
}

func (r *Record) parse(text []byte) error {
	if err := cmdline.DecodeStrictly(text, r); err != nil { // a misspelled member must not match everything
		return fmt.Errorf(`%w; write each record as {"key": ..., "value": ...}`, err)
	}
	if r.Key == nil && r.KeyB64 == nil && r.Value == nil && r.ValueB64 == nil && r.Headers == nil && r.Topic == "" {
		return errors.New("specify a key, value, headers or topic")
	}
	_, err := recordtext.Parse(r.JSONRecord)
	return err
}

// lookahead is how many missing or unexpected records in a row Mismatches recognizes as such.
const lookahead = 16

// Mismatch is a line without an output, an output without a line, or a pair that differs.
type Mismatch struct {
	Want *Line
	Got  *Output
}

// Mismatches compares outputs with the lines of a file, in order. A missing or unexpected record does not make the
// records after it differ.
func Mismatches(want []Line, got []Output) (found []Mismatch) {
	for len(want) > 0 || len(got) > 0 {
		missing, unexpected := realign(want, got)
		for i := range missing {
			found = append(found, Mismatch{Want: &want[i]})
		}
		for i := range unexpected {
			found = append(found, Mismatch{Got: &got[i]})
		}
		if want, got = want[missing:], got[unexpected:]; missing+unexpected > 0 {
			continue
		}
		if want[0].Compare(got[0].DryRunOutput) != "" {
			found = append(found, Mismatch{&want[0], &got[0]})
		}
		want, got = want[1:], got[1:]
	}
	return found
}

// Differences describes the Mismatches.
func Differences(want []Line, got []Output) (found []string) {
	for _, m := range Mismatches(want, got) {
		switch {
		case m.Got == nil:
			found = append(found, fmt.Sprintf("line %d: no record becomes %s", m.Want.Number, &m.Want.Record))
		case m.Want == nil:
			found = append(found, fmt.Sprintf("record %d becomes %s: %s, which is not expected", m.Got.Input, m.Got.Topic, Shown(m.Got.Record)))
		default:
			found = append(found, fmt.Sprintf("line %d: record %d %s", m.Want.Number, m.Got.Input, m.Want.Compare(m.Got.DryRunOutput)))
		}
	}
	return found
}

// realign returns how many lines or outputs to skip for the next two to match. Both are 0 if the first two belong together.
func realign(want []Line, got []Output) (missing, unexpected int) {
	if len(want) == 0 || len(got) == 0 {
		return len(want), len(got)
	}
	match := func(w, g int) bool {
		return w < len(want) && g < len(got) && want[w].Compare(got[g].DryRunOutput) == ""
	}
	if match(0, 0) || len(want) == len(got) && match(1, 1) {
		return 0, 0
	}
	for n := 1; n <= lookahead; n++ {
		switch {
		case match(n, 0):
			return n, 0
		case match(0, n):
			return 0, n
		}
	}
	return 0, 0
}
