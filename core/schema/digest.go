package schema

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// EncodeDigest appends a value of the same type as original, in which every string is digest and every number is zero.
// Nothing that could be personal data remains, and different digests give different values.
func (s *Schema) EncodeDigest(w *Scratch, dst, digest, original []byte) ([]byte, error) {
	text, err := s.AppendJSONWithin(w.Meter, nil, original)
	var doc jsondoc.Doc
	if err == nil {
		err = index(w.Meter, &doc, text)
	}
	if err == nil {
		err = w.Meter.Charge(growth * (len(text) + len(doc.Nodes)*len(digest)))
	}
	if err != nil {
		return dst, err
	}
	d := digester{quoted: jsondoc.AppendString(nil, digest)}
	if err := d.value(doc.Root(), s.format.roots()); err != nil {
		return dst, err
	}
	if !d.used {
		return dst, errors.New("it has no string that can hold the hash")
	}
	if f, ok := s.format.(*protoFormat); ok {
		if m, _, err := f.parse(w.Meter, original[headerSize:]); err != nil || hasUnknown(m) {
			return dst, errors.New("it has fields that its schema does not declare")
		}
	}
	return s.Encode(w, dst, d.out, original)
}

type digester struct {
	quoted, out []byte
	used        bool
}

// value rewrites v, which is one of the objects, a list of them, or a scalar.
func (d *digester) value(v jsondoc.Value, objects []object) error {
	switch raw := v.Raw(); raw[0] {
	case '"':
		d.out, d.used = append(d.out, d.quoted...), true
	case 't', 'f', 'n':
		d.out = append(d.out, raw...)
	case '[', '{':
		d.out = append(d.out, raw[0])
		start := len(d.out)
		for child := range v.Children {
			if len(d.out) > start {
				d.out = append(d.out, ',')
			}
			if err := d.child(child, raw[0] == '{', objects); err != nil {
				return err
			}
		}
		d.out = append(d.out, raw[len(raw)-1])
	default:
		d.out = append(d.out, '0')
	}
	return nil
}

func (d *digester) child(v jsondoc.Value, isMember bool, objects []object) error {
	if !isMember {
		return d.value(v, objects)
	}
	name, _ := v.Key()
	for _, o := range objects {
		if slices.ContainsFunc(o.members(), func(m member) bool { return !m.anyKey && m.name == string(name) }) {
			d.out = fmt.Appendf(d.out, "%s:", v.RawKey())
			_, inner := descend(objects, []string{string(name)})
			return d.value(v, inner)
		}
	}
	return errors.New("it has a map or an undeclared field, whose name cannot be hashed")
}
