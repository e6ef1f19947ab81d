package members

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file is the module's side of both kinds of frame, for values as encoding/json decodes them with UseNumber.

const originKey = "$origin"

func parse(t testing.TB, text []byte) (v any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil || !json.Valid(text) {
		t.Fatalf("%q is not JSON: %v", text, err)
	}
	return v
}

func mustDeclare(t testing.TB, text string) *Frames {
	t.Helper()
	plan, err := Declare(text)
	if err != nil {
		t.Fatal(err)
	}
	f := new(Frames)
	f.Reset(plan)
	return f
}

func floatNumber(bits uint64) json.Number {
	return json.Number(strconv.FormatFloat(math.Float64frombits(bits), 'e', -1, 64))
}

// decodeDynamic returns the value at the start of b, and the rest.
func decodeDynamic(b []byte, origins bool) (any, []byte) {
	switch tag, b := b[0], b[1:]; tag {
	case tagNull:
		return nil, b
	case tagFalse, tagTrue:
		return tag == tagTrue, b
	case tagInt:
		return json.Number(strconv.FormatInt(int64(le.Uint64(b)), 10)), b[8:]
	case tagFloat:
		return floatNumber(le.Uint64(b)), b[8:]
	case tagString:
		return string(b[4:][:le.Uint32(b)]), b[4+le.Uint32(b):]
	case tagText:
		return json.Number(b[4:][:le.Uint32(b)]), b[4+le.Uint32(b):]
	case tagArray:
		all, rest := make([]any, le.Uint32(b)), b[4:]
		for i := range all {
			all[i], rest = decodeDynamic(rest, origins)
		}
		return all, rest
	default:
		all, rest := map[string]any{}, b[8:]
		for range le.Uint32(b[4:]) {
			name := string(rest[8:][:le.Uint32(rest[4:])])
			all[name], rest = decodeDynamic(rest[8+len(name):], origins)
		}
		if origins {
			all[originKey] = le.Uint32(b)
		}
		return all, rest
	}
}

func appendText(b []byte, text string) []byte {
	return append(le.AppendUint32(b, uint32(len(text))), text...)
}

func encodeDynamic(b []byte, v any) []byte {
	switch v := v.(type) {
	case bool:
		if v {
			return append(b, tagTrue)
		}
		return append(b, tagFalse)
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return le.AppendUint64(append(b, tagInt), uint64(n))
		} else if f, err := v.Float64(); err == nil && strings.ContainsAny(string(v), ".eE") {
			return le.AppendUint64(append(b, tagFloat), math.Float64bits(f))
		}
		return appendText(append(b, tagText), string(v))
	case string:
		return appendText(append(b, tagString), v)
	case []any:
		b = le.AppendUint32(append(b, tagArray), uint32(len(v)))
		for _, element := range v {
			b = encodeDynamic(b, element)
		}
		return b
	case map[string]any:
		origin, _ := v[originKey].(uint32)
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool { return name == originKey })
		b = le.AppendUint32(le.AppendUint32(append(b, tagObject), origin), uint32(len(names)))
		for _, name := range names {
			b = encodeDynamic(appendText(le.AppendUint32(b, 0), name), v[name])
		}
		return b
	}
	return append(b, tagNull)
}

func decodeTyped(n *node, frame []byte, at int) any {
	if n.optional && le.Uint64(frame[at:]) == 0 {
		return nil
	}
	at += n.body()
	word := le.Uint64(frame[at:])
	from, count := int(uint32(word)), int(word>>32)
	switch n.kind {
	case kindBool:
		return word == 1
	case kindInt:
		return int64(word)
	case kindUint:
		return word
	case kindFloat:
		return math.Float64frombits(word)
	case kindTime:
		return []any{int64(word), le.Uint32(frame[at+8:]), int32(le.Uint32(frame[at+12:]))}
	case kindObject:
		all := map[string]any{}
		for _, f := range n.fields {
			all[f.name] = decodeTyped(f, frame, at+f.offset)
		}
		if n.origin >= 0 {
			all[originKey] = le.Uint64(frame[at+n.origin:])
		}
		return all
	case kindArray:
		all := make([]any, count)
		for i := range all {
			all[i] = decodeTyped(n.of, frame, from+i*n.stride())
		}
		return all
	case kindMap:
		all := map[string]any{}
		for pair := from; pair < from+count*n.stride(); pair += n.stride() {
			all[decodeTyped(mapKey, frame, pair).(string)] = decodeTyped(n.of, frame, pair+slotBytes)
		}
		return all
	}
	return string(frame[from : from+count])
}

// typedFrame encodes a typed frame.
type typedFrame []byte

func (b *typedFrame) reserve(at, count, size int) int {
	from := len(*b)
	*b = extend(*b, count*size)
	if count > 0 {
		le.PutUint64((*b)[at:], uint64(from)|uint64(count)<<32)
	}
	return from
}

func (b *typedFrame) put(n *node, at int, v any) {
	if v == nil {
		return
	}
	if n.optional {
		(*b)[at], at = 1, at+slotBytes
	}
	switch v := v.(type) {
	case bool:
		if v {
			(*b)[at] = 1
		}
	case json.Number:
		word, _ := parseInteger([]byte(v), n.kind != kindUint)
		if f, _ := v.Float64(); n.kind == kindFloat {
			word = math.Float64bits(f)
		}
		le.PutUint64((*b)[at:], word)
	case string:
		from := b.reserve(at, len(v), 1)
		copy((*b)[from:], v)
	case []any:
		b.putList(n, at, v)
	case map[string]any:
		b.putMembers(n, at, v)
	}
}

var integerNode = &node{kind: kindInt}

func (b *typedFrame) putList(n *node, at int, v []any) {
	if n.kind == kindTime {
		b.put(integerNode, at, v[0])
		nanos, _ := v[1].(json.Number).Int64()
		zone, _ := v[2].(json.Number).Int64()
		le.PutUint64((*b)[at+8:], uint64(nanos)|uint64(zone)<<32)
		return
	}
	from := b.reserve(at, len(v), n.stride())
	for i, element := range v {
		b.put(n.of, from+i*n.stride(), element)
	}
}

func (b *typedFrame) putMembers(n *node, at int, v map[string]any) {
	if n.kind == kindMap {
		from := b.reserve(at, len(v), n.stride())
		for i, key := range slices.Sorted(maps.Keys(v)) {
			b.put(mapKey, from+i*n.stride(), key)
			b.put(n.of, from+i*n.stride()+slotBytes, v[key])
		}
		return
	}
	for _, f := range n.fields {
		b.put(f, at+f.offset, v[f.name])
	}
	b.put(integerNode, at+n.origin, v[originKey])
}

func (f *Frames) decode(frame []byte) any {
	if f.plan.root.kind == kindDynamic {
		v, _ := decodeDynamic(frame, false)
		return v
	}
	return decodeTyped(f.plan.root, frame, 0)
}

func (f *Frames) encode(v any) []byte {
	if f.plan.root.kind == kindDynamic {
		return encodeDynamic(nil, v)
	}
	b := make(typedFrame, f.plan.root.size)
	b.put(f.plan.root, 0, v)
	return b
}
