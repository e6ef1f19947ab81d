package schema

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// plannedWriter converts JSON to a message without reflection. Its methods return false for invalid JSON, and for
// groups, required fields, maps without string keys and NaNs. protoEditor then finds the result or the error.
type plannedWriter struct {
	meter  *workmem.Meter
	out    []byte
	fields []jsondoc.Value // a stack of the members of nested objects, by the indexes of their fields
}

// keptFields are the top-level fields of a payload that its JSON omits.
type keptFields struct {
	payload []byte
	chosen  []bool // the fields of the JSON, by index; nil for all
	index   Index  // of payload, unless chosen is nil
}

func (k *keptFields) has(f *protoStep) bool { return k.chosen != nil && !k.chosen[f.index] }

func (k *keptFields) bytesOf(f *protoStep) []byte {
	if !k.has(f) {
		return nil
	}
	place := f.placeIn(k.index)
	return k.payload[place.From:place.To]
}

// write appends w.made as a message, without its indexes. See plannedWriter for ok.
func (plan *protoPlan) write(w *Scratch, dst []byte, kept *keptFields) (_ []byte, ok bool) {
	used, most := w.Meter.Used(), len(kept.payload)+len(w.made.Text)+binary.MaxVarintLen64*len(w.made.Nodes)
	if len(w.made.Text) > maxPlannedBytes || w.Meter.Charge(growth*most) != nil {
		return nil, false
	}
	writer := plannedWriter{meter: w.Meter, out: dst, fields: w.fields[:0]}
	ok = writer.object(plan, w.made.Root(), kept, 0) && len(writer.out)-len(dst) < maxPlannedBytes
	if w.fields = writer.fields[:0]; !ok {
		w.Meter.Rewind(used)
	}
	return writer.out, ok
}

func (p *plannedWriter) object(plan *protoPlan, v jsondoc.Value, kept *keptFields, depth int) bool {
	base := len(p.fields)
	if !v.Is('{') || !plan.supported || depth >= maxProtoDepth/2 || base+len(plan.fields) > maxPlannedFields || !p.collect(plan, v, kept) {
		return false
	}
	oneof := 0
	for _, f := range plan.marshaled {
		member, original := p.fields[base+f.index], kept.bytesOf(f)
		if !member.Exists() && len(original) == 0 {
			continue
		}
		if f.oneof > 0 && f.oneof == oneof || member.Exists() && !p.field(f, member, depth) {
			return false
		}
		oneof, p.out = f.oneof, append(p.out, original...)
	}
	p.fields = p.fields[:base]
	return true
}

// collect pushes the members of an object that are not null.
func (p *plannedWriter) collect(plan *protoPlan, v jsondoc.Value, kept *keptFields) bool {
	base, next := len(p.fields), 0
	p.fields = append(p.fields, make([]jsondoc.Value, len(plan.fields))...)
	for member := range v.Children {
		f := plan.named(member, next)
		switch {
		case f == nil || kept.has(f):
			return false
		case member.Is('n'):
		case p.fields[base+f.index].Exists(), f.position < 0:
			return false
		default:
			p.fields[base+f.index] = member
		}
		next = f.index + 1
	}
	return true
}

// named returns the field of a member, or nil. It usually has the expected index.
func (plan *protoPlan) named(member jsondoc.Value, expected int) *protoStep {
	if expected < len(plan.fields) {
		if f := &plan.fields[expected]; f.key[:len(f.key)-1] == string(member.RawKey()) {
			return f
		}
	}
	name, _ := member.Key()
	return plan.byName[string(name)]
}

func (p *plannedWriter) field(f *protoStep, v jsondoc.Value, depth int) bool {
	start := len(p.out)
	switch {
	case f.isMap:
		return p.entries(f, v, depth+1)
	case !f.list:
		p.out = protowire.AppendVarint(p.out, f.tag)
		ok := p.value(f, v, depth)
		if ok && !f.presence && isZero(p.out[start+f.tagBytes:]) {
			p.out = p.out[:start]
		}
		return ok
	case !v.Is('['):
		return false
	case f.packed && v.Count() > 1:
		p.out = protowire.AppendVarint(p.out, f.tag)
	}
	for element := range v.Children {
		if !f.packed {
			p.out = protowire.AppendVarint(p.out, f.tag)
		}
		if !p.value(f, element, depth) {
			return false
		}
	}
	if f.packed && v.Count() > 1 {
		p.out = insertLength(p.out, start+f.tagBytes)
	}
	return true
}

type mapMember struct {
	key   []byte
	value jsondoc.Value
}

// entries writes a map in the order of its keys, as the library does.
func (p *plannedWriter) entries(f *protoStep, v jsondoc.Value, depth int) bool {
	if !v.Is('{') || v.Count() > 1 && !f.message.hasStringKey() {
		return false
	}
	all := make([]mapMember, 0, 8)
	for member := range v.Children {
		key, ok := member.Key()
		if !ok || p.meter.Charge(growth*mapEntryBytes) != nil {
			return false
		}
		all = append(all, mapMember{key, member})
	}
	slices.SortFunc(all, func(a, b mapMember) int { return bytes.Compare(a.key, b.key) })
	for i, m := range all {
		p.out = protowire.AppendVarint(p.out, f.tag)
		start := len(p.out)
		p.out = protowire.AppendBytes(protowire.AppendVarint(p.out, f.message.fields[entryKey].tag), m.key)
		if i > 0 && bytes.Equal(m.key, all[i-1].key) || !p.field(&f.message.fields[entryValue], m.value, depth) {
			return false
		}
		p.out = insertLength(p.out, start)
	}
	return true
}

// isZero reports whether an encoded scalar has its default value.
func isZero(encoded []byte) bool {
	return !slices.ContainsFunc(encoded, func(b byte) bool { return b != 0 })
}

// insertLength puts the length of out[start:] before it.
func insertLength(out []byte, start int) []byte {
	var size [binary.MaxVarintLen64]byte
	return slices.Insert(out, start, protowire.AppendVarint(size[:0], uint64(len(out)-start))...)
}

func (p *plannedWriter) value(f *protoStep, v jsondoc.Value, depth int) bool {
	switch f.kind {
	case protoreflect.MessageKind:
		start := len(p.out)
		if !p.object(f.message, v, &keptFields{}, depth+1) {
			return false
		}
		p.out = insertLength(p.out, start)
		return true
	case protoreflect.StringKind:
		text, ok := v.Text()
		p.out = protowire.AppendBytes(p.out, text)
		return ok
	default:
		scalar, ok := protoScalar(f.descriptor, v, jsondoc.Value{})
		return ok && p.scalar(f, scalar)
	}
}

func (p *plannedWriter) scalar(f *protoStep, v protoreflect.Value) bool {
	var bits uint64
	switch f.kind {
	case protoreflect.BytesKind:
		p.out = protowire.AppendBytes(p.out, v.Bytes())
		return true
	case protoreflect.BoolKind:
		bits = protowire.EncodeBool(v.Bool())
	case protoreflect.EnumKind:
		bits = uint64(v.Enum())
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		if math.IsNaN(v.Float()) { // it may have the bits of the original
			return false
		}
		if bits = math.Float64bits(v.Float()); f.kind == protoreflect.FloatKind {
			bits = uint64(math.Float32bits(float32(v.Float())))
		}
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		bits = protowire.EncodeZigZag(v.Int())
	case protoreflect.Int32Kind, protoreflect.Int64Kind, protoreflect.Sfixed32Kind, protoreflect.Sfixed64Kind:
		bits = uint64(v.Int())
	default:
		bits = v.Uint()
	}
	switch f.wire {
	case protowire.Fixed32Type:
		p.out = protowire.AppendFixed32(p.out, uint32(bits))
	case protowire.Fixed64Type:
		p.out = protowire.AppendFixed64(p.out, bits)
	default:
		p.out = protowire.AppendVarint(p.out, bits)
	}
	return true
}
