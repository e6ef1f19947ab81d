package schema

import (
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// unusable wraps the error of a schema that is well-formed, so that another registry may hold it, but that this
// package cannot apply to values.
type unusable struct{ error }

func (u unusable) Unwrap() error { return u.error }

// opaqueFormat stands for an unusable schema. The registry serves it to clients, and conversions fail.
type opaqueFormat struct {
	language Type
	err      error
}

func opaque(m *workmem.Meter, source Source, flaw error) (*Schema, error) {
	s := &Schema{Text: source.Text, Normalized: source.Text, Serialized: source.Text}
	if source.Language() == Protobuf {
		s.identity = []byte(protoWords(source.Text))
	} else {
		var err error
		if s, err = jsonForms(m, source.Text); err != nil {
			return nil, err
		}
		s.identity = []byte(s.Normalized)
	}
	reason, _, _ := strings.Cut(flaw.Error(), "\n")
	s.Flaw = flaw
	s.format = &opaqueFormat{source.Language(), fmt.Errorf("the broker cannot apply this imported schema: %.300s", reason)}
	return s, nil
}

// Unusable returns why no value of a stored schema can be converted to JSON.
func (s *Schema) Unusable() error {
	if f, ok := s.format.(*opaqueFormat); ok && f.language != JSON {
		return s.Flaw
	}
	return nil
}

func (f *opaqueFormat) check(*Scratch, []byte) error { return f.err }

func (f *opaqueFormat) appendJSON(m *workmem.Meter, dst, payload []byte) ([]byte, error) {
	if f.language == JSON {
		return new(jsonFormat).appendJSON(m, dst, payload)
	}
	return dst, f.err
}

func (f *opaqueFormat) encode(_ *Scratch, _, _, _ []byte) ([]byte, error) { return nil, f.err }
func (f *opaqueFormat) create(_ *Scratch, _, _ []byte) ([]byte, error)    { return nil, f.err }
func (f *opaqueFormat) reads(*workmem.Meter, format) []string             { return []string{f.err.Error()} }
