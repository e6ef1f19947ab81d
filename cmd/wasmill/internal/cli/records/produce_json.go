package records

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
)

type ndjsonSource struct {
	lines    *lines
	records  *recordtext.Reader
	n        int
	defaults defaults
}

func (s *ndjsonSource) next() (recordtext.Input, error) {
	line, err := s.lines.nextFilled(nil)
	if err != nil {
		return recordtext.Input{}, err
	}
	in, err := s.records.Read(line, s.lines.n)
	if err != nil {
		return recordtext.Input{}, err
	}
	in.Place = recordtext.Place{Index: s.n, Line: s.lines.n}
	s.n++
	return s.defaults.fill(in), nil
}

// jsonSource reads any number of JSON documents: arrays of records, objects with a member "records", as a
// fetch answers them, and single records. It holds no more than one record.
type jsonSource struct {
	dec      *json.Decoder
	inList   bool
	inObject bool
	listed   bool         // the object has, or had, a member "records"
	members  bytes.Buffer // the object's members while it may be a record
	records  *recordtext.Reader
	n        int
	defaults defaults
}

func newJSONSource(r io.Reader, d defaults) *jsonSource {
	return &jsonSource{dec: json.NewDecoder(r), records: recordtext.NewReader(), defaults: d}
}

func (s *jsonSource) next() (recordtext.Input, error) {
	for {
		text, err := s.step()
		if errors.Is(err, io.EOF) {
			return recordtext.Input{}, io.EOF
		}
		if err != nil {
			return recordtext.Input{}, fmt.Errorf("JSON at byte %d, after record %d: %w", s.dec.InputOffset(), s.n-1, err)
		}
		if text == nil {
			continue
		}
		in, err := s.records.Read(text, 1)
		if err != nil {
			return recordtext.Input{}, fmt.Errorf("record %d, which ends at byte %d: %w", s.n, s.dec.InputOffset(), err)
		}
		in.Place = recordtext.Place{Index: s.n}
		s.n++
		return s.defaults.fill(in), nil
	}
}

// step reads on by one token or value, and returns a record's text when it has one. io.EOF is the end of the
// input between two documents; anywhere else it is io.ErrUnexpectedEOF.
func (s *jsonSource) step() (text []byte, err error) {
	switch {
	case s.inList && s.dec.More():
		return s.value()
	case s.inList:
		_, err = s.dec.Token()
		s.inList = false
	case s.inObject && s.dec.More():
		err = s.member()
	case s.inObject:
		if _, err = s.dec.Token(); err == nil && !s.listed {
			text = append(bytes.Clone(s.members.Bytes()), '}')
		}
		s.inObject = false
	default:
		return nil, s.begin()
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return text, err
}

// begin enters the next document.
func (s *jsonSource) begin() error {
	t, err := s.dec.Token()
	switch {
	case err != nil:
		return err
	case t == json.Delim('['):
		s.inList = true
	case t == json.Delim('{'):
		s.inObject, s.listed = true, false
		s.members.Reset()
		s.members.WriteByte('{')
	default:
		return errors.New(`expected a record, an array of records, or {"records": [...]}`)
	}
	return nil
}

// member reads a member of an object, or enters its list of records.
func (s *jsonSource) member() error {
	name, err := s.dec.Token()
	if err != nil {
		return err
	}
	if name == "records" {
		if s.listed {
			return errors.New(`the object has two members "records"`)
		}
		s.listed = true
		t, err := s.dec.Token()
		if err == nil && t != json.Delim('[') {
			err = errors.New(`"records" is not an array`)
		}
		s.inList = err == nil
		return err
	}
	value, err := s.value()
	if err != nil || s.listed {
		return err
	}
	if s.members.Len() > 1 {
		s.members.WriteByte(',')
	}
	quoted, err := json.Marshal(name)
	s.members.Write(quoted)
	s.members.WriteByte(':')
	s.members.Write(value)
	return err
}

// value reads a whole value, on one line as records are read.
func (s *jsonSource) value() ([]byte, error) {
	var raw json.RawMessage
	if err := s.dec.Decode(&raw); err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	return bytes.ReplaceAll(raw, []byte{'\n'}, []byte{' '}), nil // strings hold none
}
