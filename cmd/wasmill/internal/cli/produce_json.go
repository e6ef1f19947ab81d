package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/recordjson"
)

// recordReader reads one record at a time as the HTTP API does, so that both take the same text.
type recordReader struct {
	recordjson.Reader
	in input
}

func newRecordReader() *recordReader {
	r := &recordReader{}
	r.MaxRecords, r.Partition = 1<<20, -1
	r.Record = func(rec record.Record, partition int32) { r.in = input{Record: rec, partition: partition} }
	return r
}

// read reads the record that text is. It overwrites text, which the record aliases.
func (r *recordReader) read(text []byte, line int) (input, error) {
	r.Now, r.Line = now(), line
	err := r.ReadLines(text)
	var fault *errcode.Error
	if errors.As(err, &fault) {
		err = errors.New(fault.Detail) // the code is for clients of the API
	}
	return r.in, err
}

// byteOrderMark begins text that some programs write. JSON has none, and readers pass over it.
var byteOrderMark = []byte("\ufeff")

type ndjsonSource struct {
	lines    *lines
	records  *recordReader
	n        int
	defaults defaults
}

func (s *ndjsonSource) next() (input, error) {
	for {
		line, err := s.lines.next()
		if err != nil {
			return input{}, err
		}
		if s.lines.n == 1 {
			line = bytes.TrimPrefix(line, byteOrderMark)
		}
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		in, err := s.records.read(line, s.lines.n)
		if err != nil {
			return input{}, err
		}
		in.place = place{s.n, s.lines.n}
		s.n++
		return s.defaults.fill(in), nil
	}
}

// jsonSource reads any number of JSON documents: arrays of records, objects with a member "records", as a
// fetch answers them, and single records. It holds no more than one record.
type jsonSource struct {
	in       *bufio.Reader
	dec      *json.Decoder // nil before the first record
	inList   bool
	inObject bool
	listed   bool         // the object has, or had, a member "records"
	members  bytes.Buffer // the object's members while it may be a record
	records  *recordReader
	n        int
	defaults defaults
}

func newJSONSource(r io.Reader, d defaults) *jsonSource {
	return &jsonSource{in: bufio.NewReader(r), records: newRecordReader(), defaults: d}
}

func (s *jsonSource) next() (input, error) {
	if s.dec == nil {
		if first, err := s.in.Peek(len(byteOrderMark)); err == nil && bytes.Equal(first, byteOrderMark) {
			_, _ = s.in.Discard(len(first)) // they are buffered
		}
		s.dec = json.NewDecoder(s.in)
	}
	for {
		text, err := s.step()
		if errors.Is(err, io.EOF) {
			return input{}, io.EOF
		}
		if err != nil {
			return input{}, fmt.Errorf("JSON at byte %d, after record %d: %w", s.dec.InputOffset(), s.n-1, err)
		}
		if text == nil {
			continue
		}
		in, err := s.records.read(text, 1)
		if err != nil {
			return input{}, fmt.Errorf("record %d, which ends at byte %d: %w", s.n, s.dec.InputOffset(), err)
		}
		in.place = place{Index: s.n}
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
	return bytes.ReplaceAll(raw, newline, []byte{' '}), nil // strings hold none
}
