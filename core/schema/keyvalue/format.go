package keyvalue

import (
	"bytes"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// TextFormat is the format of keys that are their own values.
const TextFormat = "text"

// maxFormatBytes bounds what the metadata stores.
const maxFormatBytes = 4 << 10

// FormatOf returns how a key is spelled, without its content: its JSON with "" for each string and 0 for each other field, or
// TextFormat. decoded says that the key had a schema, so that a bare number is JSON too.
func FormatOf(key []byte, decoded bool) string {
	var doc jsondoc.Doc
	if !decoded && !MayBeJSON(key) || len(key) > maxBytes || !utf8.Valid(key) || doc.Parse(key) != nil || doc.Root().Is('[') {
		return TextFormat
	}
	var format []byte
	var done int32
	names := map[string]bool{}
	for _, field := range fieldsOf(&doc) {
		name, _ := field.Key()
		if names[string(name)] { // the format would omit a field of other keys
			return TextFormat
		}
		names[string(name)] = true
		at, blank := doc.Nodes[field.Index].Span, `0`
		if field.Is('"') {
			blank = `""`
		}
		format, done = append(append(format, key[done:at.From]...), blank...), at.To
	}
	if format = append(format, key[done:]...); done == 0 || len(format) > maxFormatBytes {
		return TextFormat
	}
	return string(format)
}

// fieldsOf returns the members of a key's payload, or the payload itself if it is no object.
func fieldsOf(doc *jsondoc.Doc) (fields []jsondoc.Value) {
	payload := PayloadOf(doc.Root())
	if !payload.Is('{') {
		return []jsondoc.Value{payload}
	}
	for member := range payload.Children {
		fields = append(fields, member)
	}
	return fields
}

// Speller gives keys with equal values the same bytes, in one format where they fit it. Keys that already have that format usually
// keep their bytes. It is not safe for concurrent use.
type Speller struct {
	normalizer Normalizer
	slots      []slot // none in TextFormat
	end        []byte // follows the last slot
	field      []byte // see Field
	doc        jsondoc.Doc
	spelled    []byte
	number     []byte
}

// slot is the place of a field in a format.
type slot struct {
	before []byte
	name   []byte // nil if the key is no object
	quoted bool
}

// NewSpeller takes a result of FormatOf, and the last result of Field for that format.
func NewSpeller(format, field string) *Speller {
	s := &Speller{field: []byte(field)}
	var doc jsondoc.Doc
	if format == TextFormat || doc.Parse([]byte(format)) != nil {
		return s
	}
	var done int32
	for _, field := range fieldsOf(&doc) {
		at := doc.Nodes[field.Index].Span
		next := slot{before: doc.Text[done:at.From], quoted: field.Is('"')}
		if PayloadOf(doc.Root()).Is('{') {
			next.name, _ = field.Key()
		}
		s.slots, done = append(s.slots, next), at.To
	}
	s.end = doc.Text[done:]
	return s
}

// Field returns the name, as a JSON string, of the single field that a plain value stands for if the format has no such field. That
// is the first name that Spell has got, or "". The caller must store it before it uses a key that has set it.
func (s *Speller) Field() string { return string(s.field) }

// Spell returns a key in the format, or else a spelling that depends only on its value. The result is valid until the next call.
// A single field with another name than that of the format, or than Field, stays another key, as in a table. decoded is as in FormatOf.
func (s *Speller) Spell(key []byte, decoded bool) []byte {
	if s.isPlain(key) {
		return key
	}
	return s.respell(key, decoded)
}

// isPlain recognizes the usual keys that respell would not change: those in the format, with whole numbers and simple strings.
func (s *Speller) isPlain(key []byte) bool {
	rest := key
	for _, slot := range s.slots {
		value, found := bytes.CutPrefix(rest, slot.before)
		switch {
		case !found || len(value) == 0:
			return false
		case slot.quoted:
			end := 1 + jsondoc.PlainPrefix(value[1:])
			if text := value[1:end]; value[0] != '"' || !bytes.HasPrefix(value[end:], []byte(`"`)) || MayBeJSON(text) || len(OfText(text)) < len(text) {
				return false
			}
			rest = value[end+1:]
		default:
			negative, digits, after := jsondoc.CutInteger(value)
			if rest = after; negative || len(digits) == 0 || len(digits) > maxDigits {
				return false
			}
		}
	}
	return len(s.slots) > 0 && len(key) <= maxBytes && MayBeJSON(key) && bytes.Equal(rest, s.end)
}

func (s *Speller) respell(key []byte, decoded bool) []byte {
	k := s.normalizer.Normalize(key, nil)
	switch foreign := k.Member != nil && !s.owns(k.Member, decoded); {
	case foreign && (!utf8.Valid(k.Text) || !utf8.Valid(k.Member)):
		return key
	case foreign:
		return s.spellOnly(k.Text, slot{before: append(jsondoc.AppendString([]byte("{"), k.Member), ':')}, []byte("}"))
	case len(s.slots) == 0 || !utf8.Valid(k.Text):
		return k.Text
	case MayBeJSON(k.Text) && s.doc.Parse(k.Text) == nil:
		return s.spellFields(k.Text)
	case len(s.slots) > 1:
		return k.Text
	}
	return s.spellOnly(k.Text, s.slots[0], s.end)
}

// owns reports whether a key whose only field has a name is the same as its plain value.
func (s *Speller) owns(name []byte, decoded bool) bool {
	switch {
	case len(s.slots) == 1 && s.slots[0].name != nil:
		return bytes.Equal(name, s.slots[0].name)
	case decoded: // the name can change with the schema
		return true
	case len(name) > maxFormatBytes || !utf8.Valid(name):
		return false
	}
	if s.spelled = jsondoc.AppendString(s.spelled[:0], name); len(s.field) == 0 {
		s.field = bytes.Clone(s.spelled)
	}
	return bytes.Equal(s.spelled, s.field)
}

// spellOnly puts a value into the only slot of a format.
func (s *Speller) spellOnly(value []byte, only slot, end []byte) []byte {
	s.spelled = append(s.spelled[:0], only.before...)
	var isNumber bool
	if s.number, isNumber = jsondoc.AppendNumber(s.number[:0], value); isNumber && !only.quoted && bytes.Equal(s.number, value) {
		s.spelled = append(s.spelled, value...)
	} else {
		s.spelled = jsondoc.AppendString(s.spelled, value)
	}
	s.spelled = append(s.spelled, end...)
	return s.spelled
}

// spellFields returns the object or array in s.doc, whose text is normal, in the format if it has the same fields.
func (s *Speller) spellFields(normal []byte) []byte {
	root := s.doc.Root()
	if !root.Is('{') || root.Len() != len(s.slots) {
		return normal
	}
	s.spelled = s.spelled[:0]
	for _, slot := range s.slots {
		value := memberOf(root, slot.name)
		if !value.Exists() {
			return normal
		}
		if s.spelled = append(s.spelled, slot.before...); slot.quoted && value.IsNumber() {
			s.spelled = jsondoc.AppendString(s.spelled, value.Raw())
		} else {
			s.spelled = append(s.spelled, value.Raw()...)
		}
	}
	s.spelled = append(s.spelled, s.end...)
	return s.spelled
}

func memberOf(object jsondoc.Value, name []byte) jsondoc.Value {
	for member := range object.Children {
		if own, _ := member.Key(); name != nil && bytes.Equal(own, name) {
			return member
		}
	}
	return jsondoc.Value{}
}
