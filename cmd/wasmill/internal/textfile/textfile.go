// Package textfile reads the text that users give to the command. A byte order mark selects UTF-8 or UTF-16, and is
// removed. Text without one is returned unchanged.
package textfile

import (
	"bufio"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r.
func NewReader(r io.Reader) io.Reader { return NewDecodingReader(r, transform.Nop) }

// NewDecodingReader is NewReader for text that needs the decoder unmarked if it has no byte order mark.
func NewDecodingReader(r io.Reader, unmarked transform.Transformer) io.Reader {
	return transform.NewReader(bufio.NewReaderSize(r, 64<<10), &decoder{Transformer: unicode.BOMOverride(unmarked), unmarked: unmarked})
}

// Decode returns the text in data.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // invalid UTF-16 becomes U+FFFD, so nothing fails
	return text
}

// Read returns the text of a file.
func Read(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	return Decode(data), err
}

// decoder keeps a short first line of a pipe from waiting for the three bytes that BOMOverride examines.
type decoder struct {
	transform.Transformer
	unmarked transform.Transformer
	begun    bool
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !d.begun && len(src) > 0 && src[0] < utf8.RuneSelf {
		d.Transformer = d.unmarked
	}
	d.begun = true
	return d.Transformer.Transform(dst, src, atEOF)
}
