package records

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/core/record"
)

// source yields the input's records; io.EOF ends it. What next returns is valid until the next call.
type source interface {
	next() (recordtext.Input, error)
}

// defaults fill in what a record does not say itself.
type defaults struct {
	key       []byte // nil: none
	headers   []record.RecordHeader
	partition int32
}

func (d defaults) fill(in recordtext.Input) recordtext.Input {
	if in.Key == nil {
		in.Key = d.key
	}
	if len(d.headers) > 0 {
		in.Headers = append(in.Headers[:len(in.Headers):len(in.Headers)], d.headers...)
	}
	if in.Partition < 0 {
		in.Partition = d.partition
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
		structured := f.keySeparator != "" || f.subjects != (schemas.SubjectFlags{})
		return &lineSource{lines: newLines(textfile.NewReader(r), f.maxRecord), separator: []byte(f.keySeparator), structured: structured, defaults: d}, nil
	case "ndjson":
		return &ndjsonSource{lines: newLines(textfile.NewReader(r), f.maxRecord), records: recordtext.NewReader(), defaults: d}, nil
	case "json":
		return newJSONSource(textfile.NewReader(r), d), nil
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

// nextFilled is next for input that is parsed. It skips blank lines that lack the separator.
func (l *lines) nextFilled(separator []byte) ([]byte, error) {
	for {
		line, err := l.next()
		if err != nil || len(bytes.TrimSpace(line)) > 0 || len(separator) > 0 && bytes.Contains(line, separator) {
			return line, err
		}
	}
}

type lineSource struct {
	lines      *lines
	separator  []byte
	structured bool // lines are split or encoded, not stored as they are
	n          int
	defaults   defaults
}

func (s *lineSource) next() (in recordtext.Input, err error) {
	var line []byte
	if s.structured {
		line, err = s.lines.nextFilled(s.separator)
	} else {
		line, err = s.lines.next()
	}
	if err != nil {
		return in, err
	}
	in = recordtext.Input{Partition: -1, Place: recordtext.Place{Index: s.n, Line: s.lines.n}, Record: record.Record{Value: line, Timestamp: recordtext.Now()}}
	s.n++
	if len(s.separator) > 0 {
		key, value, ok := bytes.Cut(line, s.separator)
		if !ok {
			return recordtext.Input{}, fmt.Errorf("line %d has no key separator %q", s.lines.n, s.separator)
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

func (s *rawSource) next() (recordtext.Input, error) {
	if s.done {
		return recordtext.Input{}, io.EOF
	}
	s.done = true
	value, err := io.ReadAll(io.LimitReader(s.r, int64(s.most)+1))
	if err != nil {
		return recordtext.Input{}, fmt.Errorf("read input: %w", err)
	}
	if len(value) > s.most {
		return recordtext.Input{}, fmt.Errorf("the input is longer than %d bytes; raise --max-record-bytes", s.most)
	}
	return s.defaults.fill(recordtext.Input{Partition: -1, Record: record.Record{Value: value, Timestamp: recordtext.Now()}}), nil
}

// encodingSource encodes the records of a source.
type encodingSource struct {
	source
	schemas.Encoder
}

func (s encodingSource) next() (recordtext.Input, error) {
	in, err := s.source.next()
	if err != nil {
		return in, err
	}
	if err := s.Encode(&in.Record); err != nil {
		return in, fmt.Errorf("%s: %w", in.Place, err)
	}
	return in, nil
}
