package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/wasmill/wasmill/raftstore/internal/journal"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func groupBy(records []journal.Record, key func(journal.Record) string) map[string][]journal.Record {
	groups := map[string][]journal.Record{}
	for _, r := range records {
		k := key(r)
		groups[k] = append(groups[k], r)
	}
	return groups
}

func byLog(records []journal.Record) map[string][]journal.Record {
	return groupBy(records, func(r journal.Record) string { return r.Dir })
}

func bySegment(root string, records []journal.Record) map[string][]journal.Record {
	return groupBy(records, func(r journal.Record) string {
		return sequenceName(path.Join(root, r.Dir), r.Sequence, segmentSuffix)
	})
}

// current returns the records that belong to the named segment as it is now. Those of a segment that was dropped,
// replaced or cut do not: the log synced the segment or discarded its entries before that. A segment with a damaged
// header has none either. Open refuses it, and they would damage an older copy that is restored in its place.
func current(fsys vfs.FS, name string, records []journal.Record) ([]journal.Record, error) {
	s, err := readSegment(fsys, name)
	if _, damaged := errors.AsType[*CorruptionError](err); damaged || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(records), func(r journal.Record) bool {
		return s.compacted || r.Salt != s.salt || r.Generation != s.cut.generation
	}), nil
}

// replay writes records to their segments and syncs those. It also writes bytes that are there already, because after a
// failed sync they may exist only in the page cache.
func replay(fsys vfs.FS, root string, records []journal.Record) error {
	for name, records := range bySegment(root, records) {
		records, err := current(fsys, name, records)
		if err == nil && len(records) > 0 {
			err = writeRecords(fsys, name, records)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func writeRecords(fsys vfs.FS, name string, records []journal.Record) (err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for _, r := range records {
		if _, err := f.WriteAt(r.Data, int64(r.Pos)); err != nil {
			return err
		}
	}
	return f.SyncData()
}

// WithJournal returns a file system in which Verify and Dump find the logs as they will be after OpenJournal. It modifies
// no file. No process may be writing the journal.
func WithJournal(fsys vfs.FS, name string) (vfs.FS, error) {
	records, err := journal.Read(fsys, name)
	if err != nil {
		return nil, fmt.Errorf("read journal: %w", err)
	}
	return replayedFS{fsys, bySegment(path.Dir(name), records)}, nil
}

type replayedFS struct {
	vfs.FS
	records map[string][]journal.Record
}

func (r replayedFS) OpenReadOnly(name string) (vfs.File, error) {
	records := r.records[path.Clean(name)]
	if len(records) > 0 {
		var err error
		if records, err = current(r.FS, name, records); err != nil {
			return nil, err
		}
	}
	f, err := r.FS.OpenReadOnly(name)
	if err != nil || len(records) == 0 {
		return f, err
	}
	return replayedFile{f, records}, nil
}

type replayedFile struct {
	vfs.File
	records []journal.Record
}

func (f replayedFile) ReadAt(b []byte, pos int64) (int, error) {
	n, err := f.File.ReadAt(b, pos)
	for _, r := range f.records {
		start := int64(r.Pos)
		if from, to := max(start, pos), min(start+int64(len(r.Data)), pos+int64(n)); from < to {
			copy(b[from-pos:], r.Data[from-start:to-start])
		}
	}
	return n, err
}

func (f replayedFile) DataEnd() (int64, error) { return f.Size() }
