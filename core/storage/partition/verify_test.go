package partition

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Records behind the start of an open transaction are acknowledged, although no fetch returns them yet.
func TestVerifyReadsPastAnOpenTransaction(t *testing.T) {
	r := newRig(t, vfs.OS())
	r.dir = t.TempDir()
	p := r.open()
	defer r.close(p)
	succeeds(t, appendIn(t, p, record.Transaction{ProducerID: 1}, "a=open"))
	appendValues(t, p, nil, "acknowledged")
	segments, err := filepath.Glob(filepath.Join(r.dir, "*.seg"))
	succeeds(t, err, p.Verify(t.Context(), nil))
	data, err := os.ReadFile(segments[0])
	succeeds(t, err, os.WriteFile(segments[0], bytes.Replace(data, []byte("acknowledged"), []byte("?cknowledged"), 1), 0o600))
	if err := p.Verify(t.Context(), nil); err == nil || p.Sound() {
		t.Errorf("a damaged replica counts as sound: %v", err)
	}
}
