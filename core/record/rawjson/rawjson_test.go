package rawjson

import (
	"encoding/json"
	"encoding/json/jsontext"
	"strings"
	"testing"
)

func TestRawStringsKeepTheirBytes(t *testing.T) {
	const raw = "\"<&>\u2028\\u00e9\xff\""
	var compact, indented strings.Builder
	value := map[string]any{"b": json.RawMessage(raw), "a": []int(nil)}
	if err := Write(&compact, value); err != nil || compact.String() != `{"a":null,"b":`+raw+"}\n" {
		t.Errorf("got %q, %v", &compact, err)
	}
	err := Write(&indented, value, jsontext.WithIndent("  "))
	if err != nil || indented.String() != "{\n  \"a\": null,\n  \"b\": "+raw+"\n}\n" {
		t.Errorf("indented: got %q, %v", &indented, err)
	}
}
