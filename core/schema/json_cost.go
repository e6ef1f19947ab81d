package schema

import (
	"bytes"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// schemaMaps are the keywords whose members are subschemas.
var schemaMaps = []string{"properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas"}

// schemaLists are the keywords whose elements are subschemas.
var schemaLists = []string{"allOf", "anyOf", "oneOf", "items", "prefixItems"}

// errorCost is the memory of one error of the JSON Schema library, which has the path of its value.
func errorCost(depth int) int { return 160 + 16*depth }

// documentCost is the memory that compiling one JSON Schema document takes.
type documentCost struct {
	kept      int // by the compiled schema
	transient int // until the compilation ends
}

func costOfDocument(m *workmem.Meter, address, text string) (c documentCost, err error) {
	defer m.Rewind(m.Used())
	var doc jsondoc.Doc
	if err := index(m, &doc, []byte(text)); err != nil {
		return c, err
	}
	c.transient = treeCost(doc.Root()) + growth*len(text) // with the buffer of the decoder
	c.kept = len(text)
	c.add(doc.Root(), "", len(address), 0)
	return c, nil
}

// add counts a value, whose address has a length. Any object can become a subschema, because $ref can point to it. Any
// value can violate the metaschema, once for each vocabulary if it stands in the place of a subschema.
func (c *documentCost) add(v jsondoc.Value, key string, address, depth int) {
	const subschemaBytes, valueBytes, compilerBytes, vocabularies = 900, 64, 400, 10
	if c.kept += valueBytes; v.Is('{') || v.Is('t') || v.Is('f') {
		for child := range v.Children {
			if name := string(child.RawKey()); child.Is('"') && (name == `"$id"` || name == `"id"`) {
				address += len(child.Raw())
			}
		}
		c.kept, c.transient = c.kept+subschemaBytes+2*address, c.transient+compilerBytes+2*address
	}
	for child := range v.Children {
		name, _ := child.Key()
		switch {
		case !child.Is('{') && slices.Contains(schemaMaps, key), !child.Is('{') && slices.Contains(schemaLists, key) && v.Is('['):
			c.transient += vocabularies * errorCost(depth)
		case v.Is('{') || key != "enum" && key != "examples":
			c.transient += errorCost(depth)
		}
		if v.Is('{') && child.IsNumber() && bytes.ContainsAny(child.Raw(), "eE") { // a bound is kept with all its digits
			c.kept += 5 << 10
		}
		c.add(child, string(name), address+escapedLength(name), depth+1)
	}
}

// escapedLength bounds the length of a member's name, or of an element's position, in an address.
func escapedLength(name []byte) int {
	length := len(name) + len("/9999")
	for _, c := range name {
		if (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') {
			length += len("%20") - 1
		}
	}
	return length
}
