package objectstore

import (
	"io"
	"testing"
	"testing/iotest"
)

func TestLentBodyIsEmptyOnceItIsRevoked(t *testing.T) {
	body := lend([]byte("abcdefgh"))
	check(t, iotest.TestReader(body, []byte("abcdefgh")))
	body.revoke()
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(body); len(rest) > 0 || err != nil {
		t.Errorf("a revoked body has %q: %v", rest, err)
	}
}
