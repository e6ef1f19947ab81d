package jsondoc

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"iter"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/wasmill/wasmill/sdk/go/members"
)

// Value is a node of a Doc. The zero Value stands for one that is absent.
type Value struct {
	doc   *Doc
	Index int32 // in Doc.Nodes
}

// Exists reports whether v is not the zero Value.
func (v Value) Exists() bool { return v.doc != nil }

// Raw returns the text of the value.
func (v Value) Raw() []byte {
	n := &v.doc.Nodes[v.Index]
	return v.doc.Text[n.From:n.To]
}

// Is reports whether the text begins with c, such as '{', '[' or the 'n' of null.
func (v Value) Is(c byte) bool { return v.doc != nil && v.doc.Text[v.doc.Nodes[v.Index].From] == c }

// IsNumber reports whether v is a number.
func (v Value) IsNumber() bool {
	return v.Is('-') || v.Exists() && v.Raw()[0] >= '0' && v.Raw()[0] <= '9'
}

// Same reports whether old exists and has the same text.
func (v Value) Same(old Value) bool { return old.Exists() && bytes.Equal(v.Raw(), old.Raw()) }

// Children yields the elements of an array or the members of an object.
func (v Value) Children(yield func(Value) bool) {
	if v.doc == nil {
		return
	}
	for i := v.Index + 1; i < v.doc.Nodes[v.Index].End && yield(Value{v.doc, i}); {
		i = v.doc.Nodes[i].End
	}
}

// Len counts the children.
func (v Value) Len() (n int) {
	for range v.Children {
		n++
	}
	return n
}

// Count is the number of values in v, including itself.
func (v Value) Count() int {
	if v.doc == nil {
		return 0
	}
	return int(v.doc.Nodes[v.Index].End - v.Index)
}

// RawKey returns the name of a member as it is written, with its quotes.
func (v Value) RawKey() []byte {
	key := v.doc.Nodes[v.Index].Key
	return v.doc.Text[key.From:key.To]
}

// Key returns the name of a member.
func (v Value) Key() ([]byte, bool) { return unquote(v.RawKey()) }

// Text returns the content of a string, unless that stands for a float that a module has written.
func (v Value) Text() ([]byte, bool) {
	switch string(v.Raw()) {
	case members.NaN, members.Infinity, members.MinusInfinity:
		return nil, false
	}
	return unquote(v.Raw())
}

// ReadString returns the content and the length of the string with which text begins.
func ReadString(text []byte) (content []byte, length int, ok bool) {
	d := Doc{Text: text}
	if d.skipString() != nil {
		return nil, 0, false
	}
	content, ok = unquote(text[:d.at])
	return content, d.at, ok
}

func unquote(raw []byte) ([]byte, bool) {
	if len(raw) < 2 || raw[0] != '"' || !utf8.Valid(raw) {
		return nil, false
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], true
	}
	var s string
	err := json.Unmarshal(raw, &s)
	return []byte(s), err == nil
}

// Bytes returns the content of a string in base64.
func (v Value) Bytes() ([]byte, bool) {
	text, ok := v.Text()
	b, err := base64.StdEncoding.AppendDecode([]byte{}, text)
	return b, ok && err == nil
}

// Rat returns a number exactly.
func (v Value) Rat() (*big.Rat, bool) { return new(big.Rat).SetString(string(v.Raw())) }

// Int returns a whole number that fits into a signed integer with this many bits.
func (v Value) Int(bits int) (int64, bool) {
	n, err := strconv.ParseInt(v.integer(), 10, bits)
	return n, err == nil
}

// Uint is Int for an unsigned integer.
func (v Value) Uint(bits int) (uint64, bool) {
	n, err := strconv.ParseUint(v.integer(), 10, bits)
	return n, err == nil
}

// integer rewrites whole numbers such as 1.0 and 1e3.
func (v Value) integer() string {
	if bytes.ContainsAny(v.Raw(), ".eE") {
		if r, ok := v.Rat(); ok {
			return r.RatString()
		}
	}
	return string(v.Raw())
}

// Float returns a number, or one of the strings of AppendFloat.
func (v Value) Float(bits int) (float64, bool) {
	switch string(v.Raw()) {
	case `"NaN"`, members.NaN:
		return math.NaN(), true
	case `"Infinity"`, members.Infinity:
		return math.Inf(1), true
	case `"-Infinity"`, members.MinusInfinity:
		return math.Inf(-1), true
	}
	f, err := strconv.ParseFloat(string(v.Raw()), bits)
	return f, err == nil
}

// Tree returns what a json.Decoder with UseNumber makes of v, which must be valid JSON in UTF-8.
func (v Value) Tree() any { return v.tree(string(v.doc.Text)) }

// tree takes numbers and plain strings from a copy of the document's text.
func (v Value) tree(text string) any {
	span := v.doc.Nodes[v.Index].Span
	switch text[span.From] {
	case '{':
		object := make(map[string]any, v.Len())
		for child := range v.Children {
			object[v.doc.content(text, v.doc.Nodes[child.Index].Key)] = child.tree(text)
		}
		return object
	case '[':
		elements := make([]any, 0, v.Len())
		for child := range v.Children {
			elements = append(elements, child.tree(text))
		}
		return elements
	case '"':
		return v.doc.content(text, span)
	case 't', 'f':
		return v.Is('t')
	case 'n':
		return nil
	}
	return json.Number(text[span.From:span.To])
}

func (d *Doc) content(text string, quoted Span) string {
	if plain := text[quoted.From+1 : quoted.To-1]; !strings.Contains(plain, `\`) {
		return plain
	}
	unescaped, _ := unquote(d.Text[quoted.From:quoted.To])
	return string(unescaped)
}

// Origin is the child of an earlier version that a child corresponds to.
type Origin struct {
	Value        // zero if there is none
	Position int // among its siblings
}

// Pairs yields each child of v with its origin in old. Members correspond by name. Elements correspond by their text,
// or else by position if the array has kept its length.
func (v Value) Pairs(old Value) iter.Seq2[Value, Origin] {
	return func(yield func(Value, Origin) bool) {
		identity, sameLength := Value.RawKey, false
		if v.Is('[') {
			identity, sameLength = Value.Raw, v.Len() == old.Len()
		}
		olds := slices.Collect(old.Children)
		var positions map[string]int
		i := 0
		for child := range v.Children {
			at, found := i, i < len(olds) && bytes.Equal(identity(child), identity(olds[i]))
			if !found && len(olds) > 0 {
				if positions == nil {
					positions = make(map[string]int, len(olds))
					for n, o := range olds {
						positions[string(identity(o))] = n
					}
				}
				if at, found = positions[string(identity(child))]; !found && sameLength {
					at, found = i, true
				}
			}
			var origin Origin
			if found {
				origin = Origin{olds[at], at}
			}
			if i++; !yield(child, origin) {
				return
			}
		}
	}
}
