package schema

import (
	"bytes"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// MatchCase returns JSON text in which the members with one of the names are spelled as in the schema. A member keeps its name if
// a field has it, or unless exactly one field has it in another case. from is as in Convert.
func (s *Schema) MatchCase(w *Scratch, text []byte, names []string, from Original) ([]byte, error) {
	objects, err := s.indexFor(w, text, from)
	if err != nil {
		return nil, err
	}
	matched := bytes.Clone(text)
	matchCase(matched, &w.made, w.made.Root(), objects, names)
	return matched, nil
}

// matchCase overwrites names in a copy of the document's text. Their length stays.
func matchCase(text []byte, doc *jsondoc.Doc, v jsondoc.Value, objects []object, names []string) {
	if len(objects) == 0 {
		return
	}
	for child := range v.Children {
		inner := objects
		if v.Is('{') {
			var declared bool
			name, _ := child.Key()
			if inner, declared = fieldIn(objects, name, child); !declared && slices.Contains(names, string(name)) {
				if spelled := onlySpelling(objects, string(name)); len(spelled) == len(child.RawKey())-len(`""`) {
					copy(text[doc.Nodes[child.Index].Key.From+1:], spelled)
					inner, _ = fieldIn(objects, []byte(spelled), child)
				}
			}
		}
		matchCase(text, doc, child, inner, names)
	}
}

// onlySpelling returns the name that the objects have for a field in any case, or "" if they have none or several.
func onlySpelling(objects []object, name string) (spelled string) {
	for _, o := range objects {
		for _, m := range o.members() {
			switch {
			case !strings.EqualFold(m.name, name):
			case spelled != "" && spelled != m.name:
				return ""
			default:
				spelled = m.name
			}
		}
	}
	return spelled
}
