package partition

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestChangedSegmentBytesTakeEffect at the next roll, in both directions.
func TestChangedSegmentBytesTakeEffect(t *testing.T) {
	const small, large = 64 << 10, 512 << 10
	r := newRig(t, vfs.NewMem())
	r.config.SegmentBytes = small
	rolls := 0
	r.onRoll = func() { rolls++ }
	p := r.open()
	defer r.close(p)
	write := func(bytes int) int {
		before := rolls
		for range bytes / (8 << 10) {
			appendValues(t, p, nil, strings.Repeat("x", 8<<10))
		}
		return rolls - before
	}
	change := func(segmentBytes int64) {
		t.Helper()
		c := r.config
		c.SegmentBytes = segmentBytes
		if err := p.Reconfigure(c); err != nil {
			t.Fatal(err)
		}
		for before := rolls; rolls == before; { // the active segment is filled as it is
			write(8 << 10)
		}
	}
	if n := write(2 * large); n < 2*large/small-1 {
		t.Fatalf("%d rolls, too few", n)
	}
	change(large)
	write(large) // one segment may have been prepared before the change
	if n := write(2 * large); n > 3 {
		t.Errorf("%d rolls in %d bytes after the segments were made larger", n, 2*large)
	}
	change(small)
	if n := write(2 * large); n < 2*large/small-1 {
		t.Errorf("%d rolls in %d bytes after the segments were made smaller", n, 2*large)
	}
}
