package cli

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// input is one record of the input.
type input struct {
	record.Record
	partition int32 // -1: by key
	place
}

// place is where a record is in the input. Records count from 0, as everywhere; lines from 1, as in editors.
type place struct {
	Index int `json:"index"`
	Line  int `json:"line,omitempty"` // 0: the input is not read by lines
}

func (p place) String() string {
	if p.Line > 0 {
		return fmt.Sprintf("line %d", p.Line)
	}
	return fmt.Sprintf("record %d", p.Index)
}

// source yields the input's records; io.EOF ends it. What next returns is valid until the next call.
type source interface {
	next() (input, error)
}

// defaults fill in what a record does not say itself.
type defaults struct {
	key       []byte // nil: none
	headers   []record.RecordHeader
	partition int32
}

func (d defaults) fill(in input) input {
	if in.Key == nil {
		in.Key = d.key
	}
	if len(d.headers) > 0 {
		in.Headers = append(in.Headers[:len(in.Headers):len(in.Headers)], d.headers...)
	}
	if in.partition < 0 {
		in.partition = d.partition
	}
	return in
}

func newSource(r io.Reader, f produceFlags, headers []record.RecordHeader) (source, error) {
	d := defaults{headers: headers, partition: f.partition}
	if f.hasKey {
		d.key = []byte(f.key)
	}
	switch f.format {
	case "lines":
		return &lineSource{lines: newLines(r, f.maxRecord), separator: []byte(f.keySeparator), defaults: d}, nil
	case "ndjson":
		return &ndjsonSource{lines: newLines(r, f.maxRecord), records: newRecordReader(), defaults: d}, nil
	case "json":
		return newJSONSource(r, d), nil
	case "csv":
		return &csvSource{in: r, flags: f.csv, defaults: d}, nil
	case "raw":
		return &rawSource{r: r, most: f.maxRecord, defaults: d}, nil
	case "batches":
		return nil, nil // they are never taken apart
	}
	return nil, fmt.Errorf("unknown --format %q: one of lines, ndjson, json, csv, raw, batches", f.format)
}

// lines cuts the input at newlines; a carriage return before one belongs to it.
type lines struct {
	s    *bufio.Scanner
	most int
	n    int
}

func newLines(r io.Reader, most int) *lines {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 0, min(64<<10, most+2)), most+2)
	return &lines{s: s, most: most}
}

func (l *lines) next() ([]byte, error) {
	if !l.s.Scan() {
		err := l.s.Err()
		switch {
		case err == nil:
			return nil, io.EOF
		case errors.Is(err, bufio.ErrTooLong):
			return nil, fmt.Errorf("line %d is longer than %d bytes; raise --max-record-bytes, or is this another --format?", l.n+1, l.most)
		}
		return nil, fmt.Errorf("read line %d: %w", l.n+1, err)
	}
	l.n++
	return l.s.Bytes(), nil
}

type lineSource struct {
	lines     *lines
	separator []byte
	defaults  defaults
}

func (s *lineSource) next() (input, error) {
	line, err := s.lines.next()
	if err != nil {
		return input{}, err
	}
	in := input{partition: -1, place: place{s.lines.n - 1, s.lines.n}, Record: record.Record{Value: line, Timestamp: now()}}
	if len(s.separator) > 0 {
		key, value, ok := bytes.Cut(line, s.separator)
		if !ok {
			return input{}, fmt.Errorf("line %d has no key separator %q", s.lines.n, s.separator)
		}
		in.Key, in.Value = key, value
	}
	return s.defaults.fill(in), nil
}

type rawSource struct {
	r        io.Reader
	most     int
	done     bool
	defaults defaults
}

func (s *rawSource) next() (input, error) {
	if s.done {
		return input{}, io.EOF
	}
	s.done = true
	value, err := io.ReadAll(io.LimitReader(s.r, int64(s.most)+1))
	if err != nil {
		return input{}, fmt.Errorf("read input: %w", err)
	}
	if len(value) > s.most {
		return input{}, fmt.Errorf("the input is longer than %d bytes; raise --max-record-bytes", s.most)
	}
	return s.defaults.fill(input{partition: -1, Record: record.Record{Value: value, Timestamp: now()}}), nil
}

// now is the time of a record that has none of its own, in ms since 1970.
func now() int64 { return time.Now().UnixMilli() }
