package schema

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

const (
	maxProtoDepth = 100
	// maxProtoFields bounds the memory of a decoded message, in which an empty message takes hundreds of bytes.
	maxProtoFields = 200_000
)

// parse returns the message of a payload, and the bytes that precede it.
func (f *protoFormat) parse(memory *workmem.Meter, payload []byte) (m *dynamicpb.Message, indexes []byte, err error) {
	return f.parseWith(memory, payload, false)
}

// parseWith is parse. With strict, it never guesses which kind of serializer numbered the messages.
func (f *protoFormat) parseWith(
	memory *workmem.Meter, payload []byte, strict bool,
) (m *dynamicpb.Message, indexes []byte, err error) {
	var one [1]protoreflect.MessageDescriptor
	candidates, body, err := f.messagesOf(one[:0], payload)
	if err != nil {
		return nil, nil, err
	}
	if len(candidates) == 1 {
		m, err = f.unmarshal(memory, candidates[0], body)
	} else {
		m, err = f.choose(memory, candidates, body, strict)
	}
	return m, payload[:len(payload)-len(body)], err
}

func (f *protoFormat) unmarshal(memory *workmem.Meter, descriptor protoreflect.MessageDescriptor, body []byte) (*dynamicpb.Message, error) {
	if len(body) > maxProtoFields && f.countFields(descriptor, body, 0) > maxProtoFields {
		return nil, fmt.Errorf("it has more than %d fields", maxProtoFields)
	}
	if err := memory.Charge(f.messageCost(descriptor, body)); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(descriptor)
	return m, unmarshalSafely(proto.UnmarshalOptions{RecursionLimit: maxProtoDepth, Resolver: &f.extensions.types}, body, m)
}

// unmarshalSafely turns a panic of the library into an error. It panics at a map entry whose last key has the wrong wire type.
func unmarshalSafely(o proto.UnmarshalOptions, body []byte, m *dynamicpb.Message) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("it is not a valid %s: %v", m.Descriptor().FullName(), p)
		}
	}()
	return o.Unmarshal(body, m)
}

// choose returns the message of the type that body fits best. The order of the candidates breaks a tie, unless the
// producer's order is unknown: a wrong guess would hide fields from a redaction.
func (f *protoFormat) choose(
	memory *workmem.Meter, candidates []protoreflect.MessageDescriptor, body []byte, strict bool,
) (*dynamicpb.Message, error) {
	var best *dynamicpb.Message
	var bestText []byte
	var failure error
	exact, tied := false, false
	for _, descriptor := range candidates {
		m, err := f.unmarshal(memory, descriptor, body)
		p := f.printer(memory, nil, body)
		if err == nil {
			err = p.message(m)
		}
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		if known := !hasUnknown(m); best == nil || known && !exact {
			best, bestText, exact, tied = m, p.out, known, false
		} else if known == exact && !bytes.Equal(p.out, bestText) {
			tied = true
		}
	}
	switch {
	case best == nil:
		return nil, failure
	case tied && f.indexing == unknownOrder:
		return nil, ErrUnclearIndex
	case tied && f.indexing == eitherWay && strict:
		return nil, errEitherIndex
	}
	return best, nil
}

// hasUnknown reports whether a message, or one inside it, has a field that the schema does not declare.
func hasUnknown(m protoreflect.Message) bool { return len(m.GetUnknown()) > 0 || hasUnknownWithin(m) }

// hasUnknownWithin is hasUnknown for the submessages.
func hasUnknownWithin(m protoreflect.Message) (found bool) {
	for fd, v := range m.Range {
		switch {
		case fd.IsMap() && fd.MapValue().Message() != nil:
			for _, entry := range v.Map().Range {
				found = found || hasUnknown(entry.Message())
			}
		case fd.IsMap() || fd.Message() == nil:
		case fd.IsList():
			for i := range v.List().Len() {
				found = found || hasUnknown(v.List().Get(i).Message())
			}
		default:
			found = found || hasUnknown(v.Message())
		}
	}
	return found
}

// countFields counts the fields of an encoded message and its submessages, up to the first error.
func (f *protoFormat) countFields(message protoreflect.MessageDescriptor, b []byte, depth int) (count int) {
	for ; len(b) > 0 && depth <= maxProtoDepth; count++ {
		number, kind, content, n := nextField(b)
		if n < 0 {
			break
		}
		if fd := f.extensions.fieldByNumber(message, number); kind == protowire.StartGroupType {
			count += n
		} else if fd != nil && fd.Message() != nil && kind == protowire.BytesType {
			count += f.countFields(fd.Message(), content, depth+1)
		}
		b = b[n:]
	}
	return count
}

func (f *protoFormat) check(w *Scratch, payload []byte) error {
	if plan, _ := f.planFor(payload); plan != nil {
		return nil
	}
	if _, _, err := f.parse(w.Meter, payload); !errors.Is(err, ErrUnclearIndex) { // a value that fits several types is valid
		return err
	}
	return nil
}

func (f *protoFormat) appendJSON(memory *workmem.Meter, dst, payload []byte) ([]byte, error) {
	if plan, at := f.planFor(payload); plan != nil {
		return f.printer(memory, dst, payload).printPlanned(plan, payload, at)
	}
	m, _, err := f.parse(memory, payload)
	if err != nil {
		return dst, err
	}
	return f.printer(memory, dst, payload).print(m)
}

func (f *protoFormat) printer(memory *workmem.Meter, dst, payload []byte) *protoPrinter {
	return &protoPrinter{extensions: f.extensions, out: dst, output: outputFor(memory, dst, payload)}
}

func (f *protoFormat) appendRenamed(memory *workmem.Meter, dst, payload []byte, renames *Renames) ([]byte, error) {
	if renames.root == nil {
		if plan, at := f.planFor(payload); plan != nil && !renames.incomplete[protoObject{plan.descriptor, f.extensions}] {
			return f.printer(memory, dst, payload).printPlanned(plan, payload, at)
		}
	}
	m, _, err := f.parseWith(memory, payload, renames.hides)
	if err != nil {
		return dst, err
	}
	if renames.incomplete[protoObject{m.Descriptor(), f.extensions}] {
		return dst, ErrNeedsHistory
	}
	p := f.printer(memory, dst, payload)
	p.view = renames.root
	return p.print(m)
}

// protoPrinter writes JSON. Unlike protojson, it writes 64-bit integers as numbers, so that conditions can compare
// them, treats well-known types as ordinary messages, and is deterministic.
type protoPrinter struct {
	output
	extensions *protoExtensions
	out        []byte
	view       *view // of the current value
}

// print returns the output with the message appended.
func (p *protoPrinter) print(m protoreflect.Message) ([]byte, error) {
	err := p.message(m)
	return p.out, err
}

// separate writes a comma unless a bracket has just been opened.
func (p *protoPrinter) separate() {
	if c := p.out[len(p.out)-1]; c != '{' && c != '[' {
		p.out = append(p.out, ',')
	}
}

func (p *protoPrinter) message(m protoreflect.Message) error {
	p.out = append(p.out, '{')
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		fd := fields.Get(i)
		if fd.HasPresence() && !m.Has(fd) {
			continue
		}
		if err := p.field(string(fd.Name()), fd, m.Get(fd)); err != nil {
			return err
		}
	}
	for _, x := range p.extensions.of[m.Descriptor().FullName()] {
		if !m.Has(x.field) {
			continue
		}
		if err := p.field(x.name, x.field, m.Get(x.field)); err != nil {
			return err
		}
	}
	p.out = append(p.out, '}')
	return nil
}

func (p *protoPrinter) field(name string, fd protoreflect.FieldDescriptor, v protoreflect.Value) error {
	p.separate()
	outer := p.view
	switch p.view = p.member(outer, fd.ContainingMessage(), name); {
	case p.view != nil && p.view.err != nil:
		return p.view.err
	case p.view != nil && p.view.key != "":
		p.out = append(append(p.out, p.view.key...), ':')
	default:
		p.out = append(jsondoc.AppendString(p.out, name), ':')
	}
	write := p.single
	if fd.IsMap() {
		write = p.entries
	} else if fd.IsList() {
		write = p.list
	}
	if err := write(fd, v); err != nil {
		return inField(name, err)
	}
	p.view = outer
	return nil
}

func (p *protoPrinter) member(v *view, of protoreflect.MessageDescriptor, name string) *view {
	if v == nil {
		return nil
	}
	return v.members[memberKey{of.FullName(), name}]
}

func (p *protoPrinter) list(fd protoreflect.FieldDescriptor, v protoreflect.Value) error {
	p.out = append(p.out, '[')
	for i := range v.List().Len() {
		p.separate()
		if err := p.single(fd, v.List().Get(i)); err != nil {
			return err
		}
	}
	p.out = append(p.out, ']')
	return nil
}

func (p *protoPrinter) entries(fd protoreflect.FieldDescriptor, v protoreflect.Value) error {
	var keys []protoreflect.MapKey
	for key := range v.Map().Range {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b protoreflect.MapKey) int { return cmp.Compare(a.String(), b.String()) })
	p.out = append(p.out, '{')
	outer := p.view
	for _, key := range keys {
		p.view = p.member(outer, fd.Message(), key.String())
		if !utf8.ValidString(key.String()) {
			return errUTF8
		}
		if err := admitString(&p.output, len(p.out), key.String()); err != nil {
			return err
		}
		p.separate()
		p.out = append(jsondoc.AppendString(p.out, key.String()), ':')
		if err := p.single(fd.MapValue(), v.Map().Get(key)); err != nil {
			return err
		}
	}
	p.out = append(p.out, '}')
	return nil
}

func (p *protoPrinter) single(fd protoreflect.FieldDescriptor, v protoreflect.Value) (err error) {
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		err = p.message(x)
	case bool:
		p.out = strconv.AppendBool(p.out, x)
	case int32, int64:
		p.out = strconv.AppendInt(p.out, v.Int(), 10)
	case uint32, uint64:
		p.out = strconv.AppendUint(p.out, v.Uint(), 10)
	case float32:
		p.out = jsondoc.AppendFloat(p.out, float64(x), 32)
	case float64:
		p.out = jsondoc.AppendFloat(p.out, x, 64)
	case []byte:
		if p.view.showsText() {
			return p.single(fd, protoreflect.ValueOfString(string(x)))
		}
		if err = p.admit(len(p.out) + len(x)/3*4); err == nil {
			p.out = jsondoc.AppendBytes(p.out, x)
		}
	case string:
		if !utf8.ValidString(x) {
			return errUTF8
		}
		if err = admitString(&p.output, len(p.out), x); err == nil {
			p.out = jsondoc.AppendString(p.out, x)
		}
	case protoreflect.EnumNumber:
		if known := fd.Enum().Values().ByNumber(x); known != nil {
			p.out = jsondoc.AppendString(p.out, string(known.Name()))
		} else {
			p.out = strconv.AppendInt(p.out, int64(x), 10)
		}
	}
	if err != nil {
		return err
	}
	return p.admit(len(p.out))
}
