package rows

import (
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// excerpt reduces JSON objects to some of their members.
type excerpt struct {
	doc  jsondoc.Doc
	text []byte
}

// of returns an object without the members that are not named, and any other value as it is. Nil names stand for all. The result
// is valid until the next call.
func (e *excerpt) of(value []byte, names []string) []byte {
	if names == nil || e.doc.Parse(value) != nil || !e.doc.Root().Is('{') {
		return value
	}
	e.text = append(e.text[:0], '{')
	for member := range e.doc.Root().Children {
		if name, valid := member.Key(); valid && !slices.ContainsFunc(names, func(other string) bool { return other == string(name) }) {
			continue
		}
		if len(e.text) > 1 {
			e.text = append(e.text, ',')
		}
		e.text = append(append(append(e.text, member.RawKey()...), ':'), member.Raw()...)
	}
	e.text = append(e.text, '}')
	return e.text
}
