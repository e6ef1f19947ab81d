package log

import (
	"fmt"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// End is the last entry of a log, and the offset after it.
type End struct {
	Index, Term uint64
	Offset      int64
}

// DumpAfter is Dump for the frames after a Raft index, and returns where the log ends. It reads only the segments that
// have such frames, and the last one.
func DumpAfter(fsys vfs.FS, dir string, index uint64, fn func(Frame) error) (End, error) {
	set, err := readSegmentSet(fsys, dir)
	if err != nil {
		return End{}, fmt.Errorf("read log %s: %w", dir, err)
	}
	base := set.start.base
	end := End{base.index, base.term, base.offset}
	for n, s := range set.segments {
		if n+1 < len(set.segments) && set.segments[n+1].base().index <= index {
			continue
		}
		base = s.base()
		end = End{base.index, base.term, base.offset}
		err := s.dump(func(f Frame) error {
			if end = (End{f.Index, f.Term, f.NextOffset}); f.Index <= index {
				return nil
			}
			return fn(f)
		})
		if err != nil {
			return End{}, fmt.Errorf("read log %s: %w", dir, err)
		}
		if s.compacted { // its last entry may have left no frame
			base = s.end()
			end = End{base.index, base.term, base.offset}
		}
	}
	for _, u := range set.unused {
		if err := u.checkUnused(); err != nil {
			return End{}, fmt.Errorf("read log %s: %w", dir, err)
		}
	}
	return end, nil
}
