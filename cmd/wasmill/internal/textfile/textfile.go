// Package textfile reads the text that users give to the command. A byte order mark selects UTF-8 or UTF-16, and is
// removed. Text without one is returned unchanged.
package textfile

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(bufio.NewReaderSize(r, 64<<10), &decoder{Transformer: unicode.BOMOverride(transform.Nop)})
}

// Decode returns the text in data.
func Decode(data []byte) []byte {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // invalid UTF-16 becomes U+FFFD, so nothing fails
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
	begun bool
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !d.begun && len(src) > 0 && src[0] < utf8.RuneSelf {
		d.Transformer = transform.Nop
	}
	d.begun = true
	return d.Transformer.Transform(dst, src, atEOF)
}
