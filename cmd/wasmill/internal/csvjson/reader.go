// Package csvjson reads CSV files, as spreadsheets and people save them, and converts each row to a JSON object.
// It detects what a file shows clearly. For anything ambiguous, the error names the flag that decides.
package csvjson

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Options describe a file. Only MaxRowBytes is required.
type Options struct {
	Separator   rune     // 0: detect
	Encoding    string   // a WHATWG label; empty: UTF-8 or UTF-16. A byte order mark overrides it
	HeaderLine  int      // from 1; 0: detect
	Columns     []string // names for a file without a header, or in place of those on HeaderLine
	Numbers     []string // columns that become JSON numbers; all others are strings
	Decimal     rune     // '.' or ','; 0: a point, and ambiguous numbers are errors
	KeyColumn   string
	SummaryRows SummaryRows
	MaxRowBytes int

	Nulls           []string // cells that become null
	TimestampColumn string
	Zone            *time.Location // of timestamps that name none; nil: they are errors
}

// Row is a data row. Its slices are valid until the next call to Next.
type Row struct {
	Line int
	Key  []byte // nil if there is no key column or its cell is empty or null
	JSON []byte

	Timestamp int64 // in milliseconds since 1970, if there is a timestamp column
}

// Reader reads the rows of one file.
type Reader struct {
	text    *text
	csv     *csv.Reader
	layout  layout
	options Options
	members []string // the quoted name of each column, and a colon
	numeric []bool
	key     int // -1: none
	time    int // -1: none
	value   bytes.Buffer
	encoder *json.Encoder
}

// NewReader reads the first rows to find the separator and the header.
func NewReader(in io.Reader, o Options) (*Reader, error) {
	t, err := newText(in, o.Encoding, o.MaxRowBytes)
	if err != nil {
		return nil, err
	}
	l, err := detect(t, o)
	if err != nil {
		return nil, err
	}
	r := &Reader{text: t, layout: l, options: o, numeric: make([]bool, len(l.names)), key: -1, time: -1}
	r.csv = csv.NewReader(t.from(l.firstLine))
	r.csv.Comma, r.csv.FieldsPerRecord, r.csv.ReuseRecord = l.separator, -1, true
	r.csv.TrimLeadingSpace = l.padded && l.separator != '\t'
	r.encoder = json.NewEncoder(&r.value)
	r.encoder.SetEscapeHTML(false)
	for _, name := range l.names {
		r.quote(strings.ToValidUTF8(name, "\ufffd")) // it can come from a flag
		r.members = append(r.members, r.value.String()+":")
		r.value.Reset()
	}
	if l.names == nil {
		return r, nil // the file is empty
	}
	if l.header != nil {
		if _, _, err := r.read(); err != nil {
			return nil, err
		}
	}
	for _, name := range o.Numbers {
		column, err := l.column(name)
		if err != nil {
			return nil, fmt.Errorf("--numbers: %w", err)
		}
		r.numeric[column] = true
	}
	if o.KeyColumn != "" {
		if r.key, err = l.column(o.KeyColumn); err != nil {
			return nil, fmt.Errorf("--key-column: %w", err)
		}
	}
	if o.TimestampColumn != "" {
		if r.time, err = l.column(o.TimestampColumn); err != nil {
			return nil, fmt.Errorf("--timestamp-column: %w", err)
		}
	}
	return r, nil
}

// Columns returns the names of the JSON fields.
func (r *Reader) Columns() []string { return r.layout.named() }

// FirstLine returns the line of the header, or of the first row if there is no header. Earlier lines are skipped.
func (r *Reader) FirstLine() int { return r.layout.firstLine }

// Next returns the next data row, or io.EOF. It skips blank rows and repetitions of the header.
func (r *Reader) Next() (Row, error) {
	for {
		cells, line, err := r.read()
		if err != nil {
			return Row{}, err
		}
		if extent(cells) == 0 || r.layout.isHeader(cells) {
			continue
		}
		if r.options.SummaryRows != KeepSummaryRows && (line == r.layout.unitsLine || isTotal(cells)) {
			if r.options.SummaryRows == SkipSummaryRows {
				continue
			}
			return Row{}, fmt.Errorf("line %d: %w", line, errSummaryRow)
		}
		row, err := r.convert(cells)
		if err != nil {
			return Row{}, fmt.Errorf("line %d: %w", line, err)
		}
		row.Line = line
		return row, nil
	}
}

func (r *Reader) read() (cells []string, line int, err error) {
	r.text.startRow()
	cells, err = r.csv.Read()
	skipped := r.layout.firstLine - 1
	var syntax *csv.ParseError
	if errors.As(err, &syntax) {
		return nil, 0, fmt.Errorf("line %d: %w; put the whole cell in quotes and double each quote inside it",
			skipped+syntax.StartLine, syntax.Err)
	}
	if err != nil {
		return nil, 0, err
	}
	line, _ = r.csv.FieldPos(0)
	return cells, skipped + line, r.text.check(cells, skipped+line)
}

func (r *Reader) convert(cells []string) (row Row, err error) {
	if err := r.layout.fit(cells); err != nil {
		return row, err
	}
	r.value.Reset()
	before := byte('{')
	for column, name := range r.layout.names {
		if name == "" {
			continue
		}
		cell := cells[column]
		if r.layout.padded {
			cell = strings.TrimSpace(cell)
		}
		null := slices.Contains(r.options.Nulls, cell)
		if column == r.key && cell != "" && !null {
			row.Key = []byte(cell)
		}
		if column == r.time {
			if row.Timestamp, err = toTimestamp(cell, r.options.Zone); err != nil {
				return row, fmt.Errorf("column %q: %w", name, err)
			}
		}
		r.value.WriteByte(before)
		before = ','
		r.value.WriteString(r.members[column])
		if null {
			r.value.WriteString("null")
			continue
		}
		if !r.numeric[column] {
			r.quote(cell)
			continue
		}
		number, err := toNumber(cell, r.options.Decimal, r.layout.separator)
		if err != nil {
			return row, fmt.Errorf("column %q: %w", name, err)
		}
		r.value.WriteString(number)
	}
	r.value.WriteByte('}')
	row.JSON = r.value.Bytes()
	return row, nil
}

// quote appends a string as encoding/json writes it.
func (r *Reader) quote(s string) {
	if !needsEscapes(s) {
		r.value.Write(append(append(append(r.value.AvailableBuffer(), '"'), s...), '"'))
		return
	}
	_ = r.encoder.Encode(s) // a string and a buffer cannot fail
	r.value.Truncate(r.value.Len() - len("\n"))
}

// needsEscapes may be true for other UTF-8, if it shares its first byte with U+2028 and U+2029.
func needsEscapes(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c == '"' || c == '\\' || c == "\u2028"[0] {
			return true
		}
	}
	return false
}
