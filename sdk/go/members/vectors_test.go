package members

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the frames and decoded values of the vectors")

const vectorsFile = "../../spec/field-vectors.json"

type vector struct {
	Name        string          `json:"name"`
	Declaration json.RawMessage `json:"declaration"`
	Value       string          `json:"value"`
	Frame       string          `json:"frame,omitempty"`
	Decoded     json.RawMessage `json:"decoded,omitempty"`
	Changed     json.RawMessage `json:"changed,omitempty"`
	Copies      bool            `json:"copies,omitempty"`
	Output      string          `json:"output,omitempty"`
	Result      string          `json:"result,omitempty"`
	Error       string          `json:"error,omitempty"`
}

func loadVectors(t testing.TB) (all []vector) {
	text, err := os.ReadFile(vectorsFile)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func marshal(t testing.TB, v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		t.Fatal(err)
	}
	return bytes.TrimSpace(b.Bytes())
}

// inPlace gives each object of a value the origin of the given object in the same place.
func inPlace(value, given any) any {
	switch value := value.(type) {
	case map[string]any:
		if old, ok := given.(map[string]any); ok {
			for name, member := range value {
				inPlace(member, old[name])
			}
			value[originKey] = old[originKey]
		}
	case []any:
		old, _ := given.([]any)
		for i := range min(len(value), len(old)) {
			inPlace(value[i], old[i])
		}
	}
	return value
}

// run fills in the derived parts of a vector, and returns its result.
func (v *vector) run(t *testing.T) (string, error) {
	f := mustDeclare(t, string(v.Declaration))
	frame, err := f.Read([]byte(v.Value))
	if err != nil {
		return "", err
	}
	v.Frame, v.Decoded = hex.EncodeToString(frame), marshal(t, f.decode(frame))
	var given any
	if f.plan.root.kind == kindDynamic {
		given, _ = decodeDynamic(frame, true)
	}
	if text, same, err := f.Write(0, f.encode(inPlace(parse(t, v.Decoded), given)), 1<<20); same == f.places[0].lacks || err != nil {
		t.Errorf("the unchanged fields give %s, %v", text, err)
	}
	if v.Copies {
		given = nil
	}
	output := f.encode(inPlace(parse(t, v.Changed), given))
	v.Output = hex.EncodeToString(output)
	text, _, err := f.Write(0, output, 1<<20)
	return string(text), err
}

func TestVectors(t *testing.T) {
	var lines [][]byte
	for _, v := range loadVectors(t) {
		stored := marshal(t, v)
		t.Run(v.Name, func(t *testing.T) {
			result, err := v.run(t)
			if result != v.Result || (err != nil) != (v.Error != "") || err != nil && !strings.Contains(err.Error(), v.Error) {
				t.Errorf("got  %s, %v\nwant %s, %s", result, err, v.Result, v.Error)
			}
			if now := marshal(t, v); !*update && !bytes.Equal(now, stored) {
				t.Errorf("got  %s\nwant %s", now, stored)
			}
		})
		lines = append(lines, marshal(t, v))
	}
	if *update {
		if err := os.WriteFile(vectorsFile, []byte("[\n"+string(bytes.Join(lines, []byte(",\n")))+"\n]\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInvalidDeclarations(t *testing.T) {
	for declaration, want := range map[string]string{
		`{}`:                                               "either fields or paths",
		`{"paths":["a"]} x`:                                "either fields or paths",
		`{"path":["a"]}`:                                   "unknown field",
		`{"paths":["a..b"]}`:                               "empty key",
		`{"paths":["items[0].a"]}`:                         "an index",
		`{"paths":["a: float"]}`:                           "unknown type",
		`{"paths":["a","a.b: number"]}`:                    "declared whole",
		`{"fields":[{"name":"a","type":"i7"}]}`:            `field "a": "i7" is not a type`,
		`{"fields":[{"name":"a","type":"array"}]}`:         `needs "of"`,
		`{"fields":[{"name":"a","type":"object"}]}`:        "at least one field",
		`{"fields":[{"name":"a","type":"i8","unit":"s"}]}`: "only a time",
		`{"fields":[{"name":"a","type":"i8"},{"name":"A","fold":true,"type":"bool"}]}`: "declared twice",
		`{"paths":["` + strings.Repeat("a.", maxNodeDepth) + `a"]}`:                    "nested more than",
		`{"paths":["` + strings.Repeat("a", MaxDeclarationBytes) + `"]}`:               "the limit is",
	} {
		if _, err := Declare(declaration); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: %v, want %q", declaration, err, want)
		}
	}
}
