// Package apigen writes what follows from the types in core/api: the OpenAPI schemas, the TypeScript types, the console's
// forms and the manual's tables. Its test fails if the committed files are stale, and rewrites them with -update.
package apigen

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"reflect"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// specs has the definition of each kind of connector.
var specs = map[string]reflect.Type{
	string(api.KindLink):   reflect.TypeFor[api.LinkSpec](),
	string(api.KindSink):   reflect.TypeFor[api.SinkSpec](),
	string(api.KindSource): reflect.TypeFor[api.SourceSpec](),
}

// Generate returns the contents of the files that have generated parts, by their paths in the repository.
func Generate(repository fs.FS) (map[string]string, error) {
	files, err := fillTables(repository)
	if err != nil {
		return nil, err
	}
	document, err := fs.ReadFile(repository, openAPIFile)
	if err != nil {
		return nil, err
	}
	source, err := parseDeclarations(repository)
	if err != nil {
		return nil, err
	}
	files[formsFile] = forms()
	if files[openAPIFile], err = replaceSchemas(string(document), source); err != nil {
		return nil, err
	}
	for name, ts := range typeScriptFiles {
		if files[name], err = ts.file(files[openAPIFile]); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// orderedMap reads a JSON object and remembers the order of its keys.
type orderedMap[V any] struct {
	keys   []string
	values map[string]V
}

func (m *orderedMap[V]) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, &m.values); err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	_, err := decoder.Token()
	for err == nil && decoder.More() {
		key, _ := decoder.Token() // Unmarshal has checked the syntax
		m.keys = append(m.keys, fmt.Sprint(key))
		err = decoder.Decode(new(json.RawMessage))
	}
	return err
}

// object is a JSON object that keeps the order of its members.
type object []member

type member struct {
	name  string
	value any
}

// with adds a member, unless its value is empty.
func (o object) with(name string, value any) object {
	if v := reflect.ValueOf(value); v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0 {
		return o
	}
	return append(o, member{name, value})
}

// format writes JSON for a line with an indent. Lists of objects, "properties" and what contains them take several lines.
func format(value any, indent string, expand bool) string {
	var parts []string
	brackets := "{}"
	switch value := value.(type) {
	case object:
		for _, m := range value {
			parts = append(parts, format(m.name, "", false)+": "+format(m.value, indent+" ", m.name == "properties"))
		}
	case []object:
		brackets, expand = "[]", true
		for _, item := range value {
			parts = append(parts, format(item, indent+" ", false))
		}
	case []string:
		brackets = "[]"
		for _, item := range value {
			parts = append(parts, format(item, "", false))
		}
	case []any:
		brackets = "[]"
		for _, item := range value {
			parts = append(parts, format(item, "", false))
		}
	default:
		var text bytes.Buffer
		encoder := json.NewEncoder(&text)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(value) // a string, number, boolean or nil
		return strings.TrimSpace(text.String())
	}
	if len(parts) == 0 {
		return brackets
	}
	if line := strings.Join(parts, ", "); !expand && !strings.Contains(line, "\n") {
		return brackets[:1] + " " + line + " " + brackets[1:]
	}
	return brackets[:1] + "\n " + indent + strings.Join(parts, ",\n "+indent) + "\n" + indent + brackets[1:]
}
