package objectstore

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"github.com/minio/minio-go/v7"
)

// withTrailer returns the pieces of a body that has data and then a trailer, and sets the headers for it. The encoding is
// aws-chunked; the library's own encoder copies each byte twice. Stores limit the size of a chunk, so none is larger than
// the part that tests the store.
func withTrailer(o *minio.PutObjectPartOptions, data []byte, name, value string) (pieces [][]byte) {
	o.Sha256Hex = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	o.CustomHeader.Set("X-Amz-Content-Sha256", o.Sha256Hex) // the library omits it without credentials
	o.CustomHeader.Set("Content-Encoding", "aws-chunked")
	o.CustomHeader.Set("X-Amz-Decoded-Content-Length", strconv.Itoa(len(data)))
	o.CustomHeader.Set("X-Amz-Trailer", name)
	for chunk := range slices.Chunk(data, probeBytes) {
		pieces = append(pieces, fmt.Appendf(nil, "%x\r\n", len(chunk)), chunk, []byte("\r\n"))
	}
	return append(pieces, fmt.Appendf(nil, "0\r\n%s:%s\r\n\r\n", name, value))
}

// lentBody is a request body whose bytes can be reused after revoke. The transport may still read the body of a failed
// attempt after the request has returned.
type lentBody struct {
	size int64

	mu     sync.Mutex // covers reader
	reader *io.SectionReader
}

// lend returns a body that joins pieces.
func lend(pieces ...[]byte) *lentBody {
	b := &lentBody{}
	for _, piece := range pieces {
		b.size += int64(len(piece))
	}
	b.reader = io.NewSectionReader(joined(pieces), 0, b.size)
	return b
}

func (b *lentBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reader.Read(p)
}

// ReadAt lets the library compute a digest without a copy.
func (b *lentBody) ReadAt(p []byte, offset int64) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reader.ReadAt(p, offset)
}

func (b *lentBody) Seek(offset int64, whence int) (int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reader.Seek(offset, whence)
}

func (b *lentBody) revoke() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reader = io.NewSectionReader(joined(nil), 0, 0)
}

// joined is an io.ReaderAt for the concatenation of its elements.
type joined [][]byte

func (j joined) ReadAt(p []byte, offset int64) (n int, _ error) {
	for _, piece := range j {
		skipped := min(offset, int64(len(piece)))
		offset -= skipped
		n += copy(p[n:], piece[skipped:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}
