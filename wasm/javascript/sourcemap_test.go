package javascript

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/interpreter"
)

func encodeSourceMap(mappings string, sources ...string) []byte {
	text, _ := json.Marshal(map[string]any{"version": 3, "sources": sources, "mappings": mappings})
	return base64.StdEncoding.AppendEncode(nil, text)
}

func TestSourceTable(t *testing.T) {
	for mappings, want := range map[string][]int32{
		"":                   nil,
		"AAAA,IAAI,EAAEA":    {0, 0, 0, 0, 0}, // the other tokens are at the same distance in both files
		";;ECgBE,C,EDDD;AAA": nil,             // three numbers
		";;ECgBE,C,EDDD":     {2, 2, 5, 16, 2, 2, 5, 0, 15, 1},
		"AEAA":               nil, // no such source
		"AADA":               nil, // a negative line
		"AA!A":               nil,
	} {
		got := newSourceTable(encodeSourceMap(mappings, "../a.ts", "b\n.ts"))
		if !bytes.Equal(got.positions, appendWords(nil, want...)) {
			t.Errorf("%q: positions %v, want %v", mappings, got.positions, want)
		}
		if want != nil && string(got.names) != "a.ts\nb .ts\n" {
			t.Errorf("%q: names %q", mappings, got.names)
		}
	}
}

func TestSourceMapHasItsOwnLimit(t *testing.T) {
	code := strings.Repeat("x", MaxBytes-1) + "\n//# sourceMappingURL=data:application/json;base64,"
	script := code + string(encodeSourceMap("AAAA", "a.ts")) + "\n"
	wasm, err := Module("my.js", []byte(script))
	if got, _ := interpreter.Script(wasm); err != nil || string(got) != script {
		t.Errorf("the module has %d of %d bytes: %v", len(got), len(script), err)
	}
	_, err = Module("my.js", []byte(code+strings.Repeat("A", maxSourceMapBytes)))
	if err == nil || !strings.Contains(err.Error(), "the source map of my.js has") {
		t.Errorf("a large source map: %v", err)
	}
}

// FuzzSourceTable checks what the engine relies on: each position names a file of the table.
func FuzzSourceTable(f *testing.F) {
	f.Add(";;ECgBE,C,EDDD")
	f.Add("ggggggggggggB+/////H")
	f.Fuzz(func(t *testing.T, mappings string) {
		table := newSourceTable(encodeSourceMap(mappings, "a", "b"))
		for p := table.positions; len(p) > 0; p = p[positionBytes:] {
			if name := string(p[8:12]); name != "\x00\x00\x00\x00" && name != "\x02\x00\x00\x00" {
				t.Fatalf("the name of a position is at %q", name)
			}
		}
	})
}
