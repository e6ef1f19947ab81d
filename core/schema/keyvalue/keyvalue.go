// Package keyvalue defines the value of a record key, by which all its spellings match. plugins/json/src/key_value.rs must
// agree; both pass plugins/testdata/keys.json. A key with a schema is first converted by serde.Session.KeyJSON.
package keyvalue

import (
	"bytes"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Key is the form that all spellings of a key share.
type Key struct {
	Text     []byte
	Member   []byte // the name, if the key is an object with one member
	IsNumber bool   // the key's JSON shows that Text is a number
}

// Longer JSON, and JSON that is nested more deeply, matches by its bytes.
const maxBytes, maxDepth = 64 << 10, 16

// A whole number of up to maxDigits digits is its own normal form.
const maxDigits = 20

// Normalizer gives equal keys the same text. It is not safe for concurrent use.
type Normalizer struct {
	doc     jsondoc.Doc
	members []keyMember // a stack
	text    []byte
	number  []byte
}

type keyMember struct {
	name  []byte
	value jsondoc.Value
}

// Size is roughly the memory that n retains.
func (n *Normalizer) Size() int {
	const memberBytes = 40
	return jsondoc.NodeBytes*cap(n.doc.Nodes) + memberBytes*cap(n.members) + cap(n.text)
}

// Release drops the references to the last key.
func (n *Normalizer) Release() {
	n.doc.Text = nil
	clear(n.members[:cap(n.members)])
}

// Normalize returns the normal form of a key, which is valid until the next call:
//
//   - Kafka Connect's envelope stands for its payload, and an object with one string or number for that value.
//   - A string is its content, and a number its plain decimal form.
//   - Any other object or array is compact JSON with sorted members. names replaces the top-level names.
//   - Text that is none of these stays as it is, except that a whole number loses a fraction of zeros. 1.10 and 1e5 may
//     be a version and an id.
func (n *Normalizer) Normalize(key []byte, names map[string]string) Key {
	if len(names) == 0 && len(key) <= maxBytes {
		if k, ok := n.ofIntegers(key); ok {
			return k
		}
	}
	return n.parse(key, names)
}

// ofIntegers is a shortcut for the usual key of a database's row: a compact object of a few whole numbers with plain names.
func (n *Normalizer) ofIntegers(key []byte) (_ Key, ok bool) {
	type member struct{ name, text, digits []byte }
	var few [4]member
	members, rest := few[:0], key
	for opening := `{"`; len(members) < len(few) && bytes.HasPrefix(rest, []byte(opening)); opening = `,"` {
		name := rest[2:][:jsondoc.PlainPrefix(rest[2:])]
		value, found := bytes.CutPrefix(rest[2+len(name):], []byte(`":`))
		negative, digits, after := jsondoc.CutInteger(value)
		at, repeated := slices.BinarySearchFunc(members, name, func(m member, name []byte) int { return bytes.Compare(m.name, name) })
		if !found || negative || len(digits) == 0 || len(digits) > maxDigits || repeated {
			return Key{}, false
		}
		members = members[:len(members)+1]
		copy(members[at+1:], members[at:])
		members[at], rest = member{name, rest[1 : len(rest)-len(after)], digits}, after
	}
	switch {
	case len(members) == 0 || string(rest) != "}":
		return Key{}, false
	case len(members) == 1:
		return Key{Text: members[0].digits, Member: members[0].name, IsNumber: true}, true
	}
	n.text = append(n.text[:0], '{')
	for _, m := range members {
		n.text = append(append(n.text, m.text...), ',')
	}
	n.text[len(n.text)-1] = '}'
	return Key{Text: n.text}, true
}

func (n *Normalizer) parse(key []byte, names map[string]string) (k Key) {
	for k.Text = key; MayBeJSON(k.Text) && len(k.Text) <= maxBytes && n.doc.Parse(k.Text) == nil; {
		v := PayloadOf(n.doc.Root())
		for only := range v.Children {
			if v.Is('{') && v.Count() == 2 && (only.Is('"') || only.IsNumber()) {
				v = only
				k.Member, _ = only.Key()
			}
			break
		}
		if content, ok := v.Text(); ok { // it is looked up without quotes, so it needs the same treatment again
			k.Text = content
			continue
		}
		text, ok := n.appendValue(n.text[:0], v, names, 0)
		if !ok && names != nil { // two members may have got the same name
			text, ok = n.appendValue(n.text[:0], v, nil, 0)
		}
		if n.text = text; !ok {
			return Key{Text: key}
		}
		k.Text, k.IsNumber = text, v.IsNumber()
		return k
	}
	k.Text = OfText(k.Text)
	return k
}

// MayBeJSON reports whether a key begins like a JSON object, array or string.
func MayBeJSON(text []byte) bool {
	if len(text) > 0 && text[0] <= ' ' {
		text = bytes.TrimLeft(text, " \t\r\n")
	}
	return len(text) > 0 && (text[0] == '{' || text[0] == '[' || text[0] == '"')
}

// PayloadOf returns the payload of Kafka Connect's envelope, or else v.
func PayloadOf(v jsondoc.Value) jsondoc.Value {
	var schema, payload jsondoc.Value
	for member := range v.Children {
		switch string(member.RawKey()) {
		case `"schema"`:
			schema = member
		case `"payload"`:
			payload = member
		default:
			return v
		}
	}
	if payload.Exists() && (schema.Is('{') || schema.Is('n')) {
		return payload
	}
	return v
}

// appendValue writes a string that spells a number as that number, because a top-level key cannot tell them apart either.
func (n *Normalizer) appendValue(dst []byte, v jsondoc.Value, names map[string]string, depth int) (_ []byte, ok bool) {
	switch {
	case v.IsNumber():
		return jsondoc.AppendNumber(dst, v.Raw())
	case v.Is('"'):
		content, ok := v.Text()
		var isNumber bool
		if n.number, isNumber = jsondoc.AppendNumber(n.number[:0], content); isNumber && bytes.Equal(n.number, content) {
			return append(dst, content...), true
		}
		return jsondoc.AppendString(dst, content), ok
	case !v.Is('{') && !v.Is('['):
		return append(dst, v.Raw()...), true
	case depth == maxDepth:
		return dst, false
	}
	base := len(n.members)
	defer func() { n.members = n.members[:base] }()
	for child := range v.Children {
		name, valid := child.Key()
		if other, renamed := names[string(name)]; renamed && other != string(name) {
			name = []byte(other)
		}
		if n.members = append(n.members, keyMember{name, child}); !valid && v.Is('{') {
			return dst, false
		}
	}
	children, raw := n.members[base:], v.Raw()
	if v.Is('{') {
		slices.SortFunc(children, func(a, b keyMember) int { return bytes.Compare(a.name, b.name) })
	}
	dst = append(dst, raw[0])
	for i, child := range children {
		if i > 0 {
			dst = append(dst, ',')
		}
		if v.Is('{') {
			if i > 0 && bytes.Equal(child.name, children[i-1].name) {
				return dst, false
			}
			dst = append(jsondoc.AppendString(dst, child.name), ':')
		}
		if dst, ok = n.appendValue(dst, child.value, nil, depth+1); !ok {
			return dst, false
		}
	}
	return append(dst, raw[len(raw)-1]), true
}

// OfText returns the value of a key that is not JSON.
func OfText(text []byte) []byte {
	if len(text) < len("0.0") || text[len(text)-1] != '0' {
		return text
	}
	if _, digits, rest := jsondoc.CutInteger(text); len(digits) > 0 && string(bytes.TrimRight(rest, "0")) == "." {
		return text[:len(text)-len(rest)]
	}
	return text
}
