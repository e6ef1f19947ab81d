package schema

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
)

const (
	maxProtoDepth = 100
	// maxProtoFields bounds the memory of a decoded message, in which an empty message takes hundreds of bytes.
	maxProtoFields = 200_000
)

var errMessageIndex = errors.New("its message index names no message of the schema")

// messageOf reads the path of indexes that selects a message type. It returns the rest of the payload.
func (f *protoFormat) messageOf(payload []byte) (message protoreflect.MessageDescriptor, rest []byte, err error) {
	count, n := binary.Varint(payload)
	messages := f.file.Messages()
	if n <= 0 || count < 0 || messages.Len() == 0 {
		return nil, nil, errMessageIndex
	}
	message, rest = messages.Get(0), payload[n:] // an empty path stands for the first message
	for range count {
		i, n := binary.Varint(rest)
		if n <= 0 || i < 0 || i >= int64(messages.Len()) {
			return nil, nil, errMessageIndex
		}
		message, rest = messages.Get(int(i)), rest[n:]
		messages = message.Messages()
	}
	return message, rest, nil
}

// parse returns the message of a payload, and the bytes that precede it.
func (f *protoFormat) parse(payload []byte) (m *dynamicpb.Message, indexes []byte, err error) {
	descriptor, body, err := f.messageOf(payload)
	if err != nil {
		return nil, nil, err
	}
	if len(body) > maxProtoFields && countFields(descriptor, body, 0) > maxProtoFields {
		return nil, nil, fmt.Errorf("it has more than %d fields", maxProtoFields)
	}
	m = dynamicpb.NewMessage(descriptor)
	if err := (proto.UnmarshalOptions{RecursionLimit: maxProtoDepth}).Unmarshal(body, m); err != nil {
		return nil, nil, err
	}
	return m, payload[:len(payload)-len(body)], nil
}

// countFields counts the fields of an encoded message and its submessages, up to the first error.
func countFields(message protoreflect.MessageDescriptor, b []byte, depth int) (count int) {
	for ; len(b) > 0 && depth <= maxProtoDepth; count++ {
		number, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			break
		}
		if fd := message.Fields().ByNumber(number); kind == protowire.StartGroupType {
			count += n
		} else if fd != nil && fd.Message() != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			content, _ := protowire.ConsumeBytes(b[tag:])
			count += countFields(fd.Message(), content, depth+1)
		}
		b = b[n:]
	}
	return count
}

func (f *protoFormat) check(_ *Scratch, payload []byte) error {
	_, _, err := f.parse(payload)
	return err
}

func (f *protoFormat) appendJSON(dst, payload []byte) ([]byte, error) {
	m, _, err := f.parse(payload)
	if err != nil {
		return dst, err
	}
	p := protoPrinter{out: dst, limit: len(dst) + jsonLimit(payload)}
	err = p.message(m)
	return p.out, err
}

// protoPrinter writes JSON. Unlike protojson, it writes 64-bit integers as numbers, so that conditions can compare
// them, treats well-known types as ordinary messages, and is deterministic.
type protoPrinter struct {
	out   []byte
	limit int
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
		p.separate()
		p.out = append(jsondoc.AppendString(p.out, string(fd.Name())), ':')
		write := p.single
		if fd.IsMap() {
			write = p.entries
		} else if fd.IsList() {
			write = p.list
		}
		if err := write(fd, m.Get(fd)); err != nil {
			return inField(string(fd.Name()), err)
		}
	}
	p.out = append(p.out, '}')
	return nil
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
	for _, key := range keys {
		if !utf8.ValidString(key.String()) {
			return errUTF8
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
		p.out = jsondoc.AppendBytes(p.out, x)
	case string:
		if !utf8.ValidString(x) {
			return errUTF8
		}
		p.out = jsondoc.AppendString(p.out, x)
	case protoreflect.EnumNumber:
		if known := fd.Enum().Values().ByNumber(x); known != nil {
			p.out = jsondoc.AppendString(p.out, string(known.Name()))
		} else {
			p.out = strconv.AppendInt(p.out, int64(x), 10)
		}
	}
	if err == nil && len(p.out) > p.limit {
		return errExpands
	}
	return err
}
