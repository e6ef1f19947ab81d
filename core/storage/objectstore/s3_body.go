package objectstore

import (
	"bytes"
	"sync"
)

// lentBody is a request body whose bytes can be reused after revoke. The transport may still read the body of a failed
// attempt after the request has returned.
type lentBody struct {
	mu     sync.Mutex // covers reader
	reader *bytes.Reader
}

func lend(data []byte) *lentBody { return &lentBody{reader: bytes.NewReader(data)} }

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
	b.reader.Reset(nil)
}
