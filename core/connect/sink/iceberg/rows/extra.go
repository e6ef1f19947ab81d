package rows

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// typesMember opens the object with the names of types. Its name is not a JSON pointer, so no extra member has it.
const typesMember = `"types":{`

// extraLimit bounds the extra members of a document. Each pointer repeats the names above it, so their size can be quadratic.
func extraLimit(root jsondoc.Value) int { return len(root.Raw()) + 8<<20 }

// choiceOf returns the branch of a part of the current value, if the row names it.
func (b *Batch) choiceOf(v jsondoc.Value) (string, bool) {
	at, ok := slices.BinarySearchFunc(b.choices, b.doc.Nodes[v.Index].From, func(c schema.Choice, from int32) int { return cmp.Compare(c.At, from) })
	if !ok {
		return "", false
	}
	return b.choices[at].Branch, true
}

// branchOf returns the index of a value's branch in a union, or -1 if it is unknown.
func (b *Batch) branchOf(union *schema.DataType, v jsondoc.Value) int {
	if name, ok := b.choiceOf(v); ok {
		return slices.IndexFunc(union.Branches, func(t *schema.DataType) bool { return t.Name == name })
	}
	matches := func(t *schema.DataType) bool { return hasFormOf(v, t.Kind) }
	at := slices.IndexFunc(union.Branches, matches)
	if slices.ContainsFunc(union.Branches[at+1:], matches) {
		return -1
	}
	return at
}

// hasFormOf reports whether v has the JSON type of an Avro value of a kind.
func hasFormOf(v jsondoc.Value, kind schema.Kind) bool {
	switch kind {
	case schema.KindBool:
		return v.Is('t') || v.Is('f')
	case schema.KindString, schema.KindBytes:
		return v.Is('"')
	case schema.KindList:
		return v.Is('[')
	case schema.KindStruct, schema.KindMap, schema.KindAny:
		return v.Is('{')
	default:
		return v.IsNumber()
	}
}

// appendExtra appends the object with the extra members and the choices of the current value.
func (b *Batch) appendExtra(dst []byte) []byte {
	closeObject := func(text []byte) []byte { return append(bytes.TrimSuffix(text, []byte{','}), '}') }
	var nodes []int32
	for _, v := range b.extra {
		nodes = append(nodes, v.Index)
	}
	dst = appendByPointer(append(dst, '{'), b.doc.Root(), nodes, func(dst []byte, v jsondoc.Value) []byte { return append(dst, v.Raw()...) })
	if len(b.choices) == 0 {
		return closeObject(dst)
	}
	nodes = nodes[:0]
	for i, node := range b.doc.Nodes {
		if len(nodes) < len(b.choices) && node.From == b.choices[len(nodes)].At {
			nodes = append(nodes, int32(i))
		}
	}
	dst = appendByPointer(append(dst, typesMember...), b.doc.Root(), nodes, func(dst []byte, v jsondoc.Value) []byte {
		name, _ := b.choiceOf(v)
		return jsondoc.AppendString(dst, name)
	})
	return closeObject(closeObject(dst))
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// appendByPointer appends a member and a comma for some nodes of a document, which are in ascending order. The names are
// JSON pointers (RFC 6901). It stops when dst exceeds extraLimit.
func appendByPointer(dst []byte, root jsondoc.Value, nodes []int32, appendValue func([]byte, jsondoc.Value) []byte) []byte {
	var walk func(v jsondoc.Value, pointer string)
	walk = func(v jsondoc.Value, pointer string) {
		if len(nodes) > 0 && v.Index == nodes[0] {
			dst, nodes = append(appendValue(append(jsondoc.AppendString(dst, pointer), ':'), v), ','), nodes[1:]
		}
		n := -1
		for child := range v.Children {
			n++
			if len(nodes) == 0 || len(dst) > extraLimit(root) || nodes[0] >= child.Index+int32(child.Count()) {
				continue
			}
			step := strconv.Itoa(n)
			if v.Is('{') {
				key, ok := keyOf(child)
				if step = pointerEscapes.Replace(string(key)); !ok {
					dst = append(dst, '!') // makes the result invalid, as the document is
				}
			}
			walk(child, pointer+"/"+step)
		}
	}
	walk(root, "")
	return dst
}
