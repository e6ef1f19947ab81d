package csvjson

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

const (
	readAhead     = 8 << 10 // more than a csv.Reader buffers beyond its row
	byteOrderMark = "\ufeff"
	ctrlZ         = '\x1a'
)

// text is the input as UTF-8 with \n line ends. Its start can be read several times.
type text struct {
	in      io.Reader
	decoded bool   // from another encoding than UTF-8, so U+FFFD stands for invalid bytes
	start   []byte // what replays have read
	err     error  // that ended start
	maxRow  int
	left    int // bytes that the current row may still read
}

var otherFormats = map[string]string{
	"PK\x03\x04":       "a ZIP file, such as an Excel workbook; save it as CSV",
	"\xd0\xcf\x11\xe0": "an Excel workbook; save it as CSV",
	"\x1f\x8b":         "compressed with gzip; decompress it",
	"\xff\xfe\x00\x00": "UTF-32; save it as UTF-8",
	"\x00\x00\xfe\xff": "UTF-32; save it as UTF-8",
}

func newText(in io.Reader, label string, maxRow int) (*text, error) {
	buffered := bufio.NewReader(in)
	first, err := buffered.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for magic, what := range otherFormats {
		if strings.HasPrefix(string(first), magic) {
			return nil, fmt.Errorf("the input is %s", what)
		}
	}
	e, err := htmlindex.Get(cmp.Or(label, "utf-8"))
	if err != nil || e == encoding.Replacement {
		return nil, fmt.Errorf("unknown --encoding %q; use a name such as windows-1252 or shift_jis", label)
	}
	var decoder transform.Transformer = transform.Nop // that of UTF-8 would hide invalid bytes
	if e != unicode.UTF8 {
		decoder = e.NewDecoder()
	}
	return &text{
		in:      transform.NewReader(textfile.NewDecodingReader(buffered, decoder), &lineEnds{}),
		decoded: e != unicode.UTF8 || len(first) > 0 && first[0] >= 0xfe,
		maxRow:  maxRow,
	}, nil
}

// check finds signs of a wrong encoding.
func (t *text) check(cells []string, line int) error {
	if slices.ContainsFunc(cells, func(cell string) bool { return strings.IndexByte(cell, 0) >= 0 }) {
		return fmt.Errorf("line %d contains a NUL character; remove it, or set --encoding to utf-16le or utf-16be if the file is UTF-16", line)
	}
	invalid := func(cell string) bool {
		return !utf8.ValidString(cell) || t.decoded && strings.ContainsRune(cell, utf8.RuneError)
	}
	if slices.ContainsFunc(cells, invalid) {
		return fmt.Errorf("line %d is not valid text; set --encoding, such as windows-1252, or save the file as UTF-8", line)
	}
	return nil
}

// startRow bounds the next row, so that an unclosed quote cannot load the whole input into memory.
func (t *text) startRow() { t.left = t.maxRow + readAhead }

func (t *text) Read(p []byte) (int, error) {
	if t.err != nil {
		return 0, t.err
	}
	if t.left <= 0 {
		return 0, fmt.Errorf("a row is longer than %d bytes; check for an unclosed quote, or raise --max-record-bytes",
			t.maxRow)
	}
	n, err := t.in.Read(p)
	t.left, t.err = t.left-n, err
	return n, err
}

// from returns the final reader, from a line that a replay has reached.
func (t *text) from(line int) io.Reader {
	rest := t.start
	for range line - 1 {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	return io.MultiReader(bytes.NewReader(rest), t)
}

// replay reads the text from its start.
type replay struct {
	text *text
	at   int
}

func (r *replay) Read(p []byte) (n int, err error) {
	if r.at < len(r.text.start) {
		n = copy(p, r.text.start[r.at:])
	} else {
		n, err = r.text.Read(p)
		r.text.start = append(r.text.start, p[:n]...)
	}
	r.at += n
	return n, err
}

// lineEnds converts CR, CRLF and CRCRLF to LF. It removes the Ctrl-Z with which DOS programs end a file, and byte order
// marks at the start of lines, which concatenated files have.
type lineEnds struct {
	transform.NopResetter
	inLine bool
}

func (l *lineEnds) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	for nSrc < len(src) {
		if nDst == len(dst) {
			return nDst, nSrc, transform.ErrShortDst
		}
		if n := l.copyPlain(dst[nDst:], src[nSrc:]); n > 0 {
			nDst, nSrc = nDst+n, nSrc+n
			continue
		}
		c, length := src[nSrc], 1
		if c == '\r' || c == ctrlZ || c == byteOrderMark[0] && !l.inLine {
			next := string(src[nSrc:min(nSrc+3, len(src))])
			switch {
			case len(next) < 3 && next != "\r\n" && !atEOF:
				return nDst, nSrc, transform.ErrShortSrc
			case next == byteOrderMark || next == string(ctrlZ):
				nSrc += len(next)
				continue
			case next == "\r\r\n" || strings.HasPrefix(next, "\r\n"):
				c, length = '\n', strings.IndexByte(next, '\n')+1
			case c == '\r':
				c = '\n'
			}
		}
		dst[nDst], l.inLine = c, c != '\n'
		nDst, nSrc = nDst+1, nSrc+length
	}
	return nDst, nSrc, nil
}

// copyPlain copies the bytes before the first one that Transform may have to change.
func (l *lineEnds) copyPlain(dst, src []byte) int {
	const lookAhead = 512 // bounds the search if one of these bytes is frequent
	src = src[:min(len(src), len(dst), lookAhead)]
	for _, c := range [...]byte{'\r', ctrlZ, byteOrderMark[0]} {
		if i := bytes.IndexByte(src, c); i >= 0 {
			src = src[:i]
		}
	}
	if len(src) > 0 {
		l.inLine = src[len(src)-1] != '\n'
	}
	return copy(dst, src)
}
