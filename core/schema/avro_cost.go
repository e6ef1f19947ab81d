package schema

import (
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// avroSize describes Avro schemas for an estimate of their memory.
type avroSize struct {
	objects, values, trees int
	names                  int // strings that can declare or refer to a named type
	longest                int // name or namespace, which each of these can repeat
}

// chargeAvro charges the compilation of a schema and its references, and returns what the result retains.
func chargeAvro(m *workmem.Meter, source Source) (kept int, err error) {
	const keptPerObject, keptPerValue, perObject, perValue, trees = 400, 80, 2500, 50, 2
	var size avroSize
	for _, i := range append([]Import{{Text: source.Text}}, source.Imports...) {
		var doc jsondoc.Doc
		if err := index(m, &doc, []byte(i.Text)); err != nil {
			return 0, err
		}
		size.trees += treeCost(doc.Root()) + growth*len(i.Text)
		size.add(doc.Root(), "")
	}
	kept = size.objects*keptPerObject + size.values*keptPerValue + size.names*size.longest
	return kept, m.Charge(kept + size.objects*perObject + size.values*perValue + trees*size.trees + 2*size.names*size.longest)
}

// add counts a value. key is its name, or that of the array around it.
func (s *avroSize) add(v jsondoc.Value, key string) {
	switch s.values++; {
	case v.Is('{'):
		s.objects++
	case !v.Is('"') || key == "symbols" || key == "doc" || key == "default":
	default:
		s.names, s.longest = s.names+1, max(s.longest, nameLength(v, key))
	}
	for child := range v.Children {
		if v.Is('{') {
			name, _ := child.Key()
			key = string(name)
		}
		s.add(child, key)
	}
}

func nameLength(v jsondoc.Value, key string) int {
	if key != "name" && key != "namespace" {
		return 0
	}
	return len(v.Raw())
}
