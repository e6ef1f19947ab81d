package shuffle

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// plainDepth is the nesting beyond which a value keeps its spelling.
const plainDepth = 16

// plainValue returns the plain form of a JSON number, array or object, and any other text as it is. It agrees with
// plugins/json/src/plain.rs.
func plainValue(text []byte) []byte {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return jsondoc.PlainNumber(text)
	}
	if !json.Valid(text) {
		return text
	}
	return appendPlain(nil, (&cursor{text: text}).skip(), 0)
}

func appendPlain(dst, value []byte, depth int) []byte {
	switch open := value[0]; {
	case open == '"':
		return jsondoc.AppendString(dst, unquote(value))
	case open != '{' && open != '[':
		return append(dst, jsondoc.PlainNumber(value)...)
	case depth == plainDepth:
		return append(dst, value...)
	}
	type item struct{ name, value []byte }
	var items []item
	isObject := value[0] == '{'
	for c := (cursor{text: value, at: 1}); c.more(); {
		var next item
		if isObject {
			next.name = unquote(c.skip())
			c.peek()
		}
		next.value = c.skip()
		items = append(items, next)
	}
	slices.SortStableFunc(items, func(a, b item) int { return bytes.Compare(a.name, b.name) })
	dst = append(dst, value[0])
	for i, next := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		if isObject {
			dst = append(jsondoc.AppendString(dst, next.name), ':')
		}
		dst = appendPlain(dst, next.value, depth+1)
	}
	return append(dst, value[len(value)-1])
}
