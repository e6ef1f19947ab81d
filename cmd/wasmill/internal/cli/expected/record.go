// Package expected compares the output of stages with the records that a test expects.
package expected

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Record is an expected output. Only the parts that it has are compared.
type Record struct {
	client.JSONRecord
	Topic string `json:"topic"`
}

// Compare describes how an output differs from r, as the predicate of a sentence about its input. It is empty if the
// output matches.
func (r *Record) Compare(got client.DryRunOutput) string {
	want, wantErr := recordtext.Parse(r.JSONRecord)
	have, haveErr := recordtext.Parse(got.Record)
	switch err := errors.Join(wantErr, haveErr); {
	case err != nil:
		return "has an output that cannot be read: " + err.Error()
	case r.Topic != "" && r.Topic != got.Topic ||
		!sameData(r.Key, r.KeyB64, want.Key, have.Key) || !sameData(r.Value, r.ValueB64, want.Value, have.Value):
		return fmt.Sprintf("becomes %s: %s, not %s%s", got.Topic, Shown(got.Record), r, hiddenDifference(want.Value, have.Value))
	case r.Headers != nil && len(want.Headers)+len(have.Headers) > 0 && !reflect.DeepEqual(want.Headers, have.Headers):
		return fmt.Sprintf("gets the headers %q, not %q", have.Headers, want.Headers)
	case r.Timestamp != nil && want.Timestamp != have.Timestamp:
		return fmt.Sprintf("gets the timestamp %d, not %d", have.Timestamp, want.Timestamp)
	case r.Partition != nil && *r.Partition != got.Partition:
		return fmt.Sprintf("goes to partition %d, not %d", got.Partition, *r.Partition)
	}
	return ""
}

func (r *Record) String() string { return strings.TrimPrefix(r.Topic+": "+Shown(r.JSONRecord), ": ") }

// maxShown is the length at which Shown cuts a record.
const maxShown = 200

// Shown is the key and value of a record in one line.
func Shown(r client.JSONRecord) string {
	text := "(null)"
	switch {
	case len(r.Value) > 0:
		text = string(r.Value)
	case r.ValueB64 != nil:
		text = fmt.Sprintf("%s of binary", display.Size(int64(len(r.ValueB64))))
	}
	if len(r.Key) > 0 && string(r.Key) != "null" {
		text = string(r.Key) + " = " + text
	}
	if len(text) > maxShown {
		text = text[:maxShown] + "..."
	}
	return text
}

// hiddenDifference quotes the first difference of two values that Shown may cut.
func hiddenDifference(want, have []byte) string {
	at := 0
	for at < min(len(want), len(have)) && want[at] == have[at] {
		at++
	}
	if at < maxShown/2 || bytes.Equal(want, have) {
		return ""
	}
	at -= 20
	return fmt.Sprintf("; from byte %d it is %.60q, not %.60q", at, have[at:], want[at:])
}

// sameData compares a key or value that was given as JSON, as Base64 or not at all.
func sameData(text json.RawMessage, b64, want, have []byte) bool {
	if text == nil && b64 == nil || bytes.Equal(want, have) && (want == nil) == (have == nil) {
		return true
	}
	a, aOK := parseJSON(want)
	b, bOK := parseJSON(have)
	return b64 == nil && aOK && bOK && reflect.DeepEqual(a, b)
}

// parseJSON returns a value that ignores white space, the order of members and the spelling of numbers.
func parseJSON(text []byte) (v any, ok bool) {
	if !json.Valid(text) {
		return nil, false
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	ok = d.Decode(&v) == nil
	return exactNumbers(v), ok
}

func exactNumbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		if n, ok := new(big.Rat).SetString(string(v)); ok {
			return json.Number(n.RatString())
		}
	case []any:
		for i := range v {
			v[i] = exactNumbers(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = exactNumbers(v[name])
		}
	}
	return v
}
