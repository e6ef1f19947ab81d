package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// anyBytes are keys and values that a round trip through JSON could change.
var anyBytes = rapid.OneOf(
	rapid.SliceOfN(rapid.Byte(), 0, 20),
	rapid.Map(rapid.StringOfN(rapid.RuneFrom([]rune("{}[]\",:\\ \r\n0123.trufalsn\u00e9\u2028\ufeff")), 0, 20, -1), func(s string) []byte { return []byte(s) }),
	rapid.SampledFrom([][]byte{nil, {}, []byte("null"), []byte(`"x"`), []byte(`{ "a" : 1 }`), []byte(`{"a":"<&>\u00e9"}`), []byte("1e400"),
		[]byte("12345678901234567890"), []byte("{\"a\":\"\xff\"}"), []byte(strings.Repeat("[", 600) + strings.Repeat("]", 600))}),
)

// TestJSONReadsBackUnchanged writes records as 'consume --json' does, and reads them as 'produce' does.
func TestJSONReadsBackUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := client.ConsumedRecord{
			Topic: "t", Partition: rapid.Int32Min(0).Draw(t, "partition"), Offset: rapid.Int64Min(0).Draw(t, "offset"),
			Timestamp: rapid.OneOf(rapid.Int64(), rapid.Int64Range(-5, 5)).Draw(t, "timestamp"),
			Key:       anyBytes.Draw(t, "key"), Value: anyBytes.Draw(t, "value"),
		}
		for range rapid.IntRange(0, 6).Draw(t, "headers") {
			in.Headers = append(in.Headers, record.RecordHeader{Key: append([]byte{}, anyBytes.Draw(t, "header key")...), Value: anyBytes.Draw(t, "header value")})
		}
		var text bytes.Buffer
		w := bufio.NewWriter(&text)
		if err := writeJSONRecord(w, &in); err != nil || w.Flush() != nil {
			t.Fatal(err)
		}
		var reflected bytes.Buffer
		w = bufio.NewWriter(&reflected)
		if err := recordtext.WriteJSONLine(w, recordtext.ToJSON(&in)); err != nil || w.Flush() != nil || reflected.String() != text.String() {
			t.Fatalf("encoding/json writes %s instead of %s: %v", &reflected, &text, err)
		}
		var indented bytes.Buffer
		if err := json.Indent(&indented, text.Bytes(), "", "  "); err != nil {
			t.Fatal(err)
		}
		for format, shape := range map[string]string{"ndjson": text.String(), "json": "[" + text.String() + "]", "json\n": indented.String()} {
			src, err := newSource(strings.NewReader(shape), produceFlags{format: strings.TrimSpace(format), maxRecord: 1 << 20, partition: -1}, nil)
			if err != nil {
				t.Fatal(err)
			}
			out, err := src.next()
			if err != nil {
				t.Fatalf("%s: %v in %s", format, err, shape)
			}
			same := out.Timestamp == in.Timestamp && out.Partition == in.Partition && sameBytes(out.Key, in.Key) && sameBytes(out.Value, in.Value) && len(out.Headers) == len(in.Headers)
			for i := range in.Headers {
				same = same && sameBytes(out.Headers[i].Key, in.Headers[i].Key) && sameBytes(out.Headers[i].Value, in.Headers[i].Value)
			}
			if !same {
				t.Errorf("%s: %+v became %+v by way of %s", format, in, out, shape)
			}
		}
	})
}

func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
