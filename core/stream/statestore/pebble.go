package statestore

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const maxOpenFiles = 128

// pebbleDB implements database.
type pebbleDB struct{ *pebble.DB }

// openPebble opens a database that uses memory bytes.
func openPebble(fs vfs.FS, dir string, memory int64, logger *slog.Logger) (database, error) {
	o := &pebble.Options{
		FS: fs, Logger: pebbleLogger{logger}, DisableWAL: true, MaxOpenFiles: maxOpenFiles,
		FormatMajorVersion: pebble.FormatNewest,
		// Pebble counts its two memtables against the cache.
		CacheSize: memory, MemTableSize: uint64(min(memory/4, 64<<20)),
		// Each compaction of level 0 rewrites the base level, so it is small and they are rare.
		L0CompactionThreshold: 8, L0StopWritesThreshold: 32, LBaseMaxBytes: 16 << 20,
		// The default ends the process. The failed read makes its task rebuild the copy.
		EventListener: &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
			logger.Error("a local copy of derivation state is damaged", "file", info.Path, "error", info.Details)
		}},
	}
	// With the default of 2 MiB, a large copy has more files than may be open, and most reads have to open one.
	o.TargetFileSizes[0], o.TargetFileSizes[1], o.TargetFileSizes[2] = 8<<20, 8<<20, 16<<20
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	return pebbleDB{db}, nil
}

func (db pebbleDB) get(key []byte) ([]byte, error) {
	found, closer, err := db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	value := bytes.Clone(found)
	return value, closer.Close()
}

func (db pebbleDB) scan(from, to []byte, visit func(key, value []byte) bool) error {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return err
	}
	for more := it.First(); more; {
		more = visit(it.Key(), it.Value()) && it.Next()
	}
	return it.Close()
}

func (db pebbleDB) newChanges(size int) changes {
	return &pebbleChanges{db: db.DB, batch: db.NewBatchWithSize(size)}
}

func (db pebbleDB) deleteRange(from, to []byte) error { return db.DeleteRange(from, to, pebble.NoSync) }

func (db pebbleDB) startFlush() error {
	_, err := db.AsyncFlush()
	return err
}

// pebbleChanges implements changes. It ignores the errors of each change, because only an indexed batch can fail.
type pebbleChanges struct {
	db    *pebble.DB
	batch *pebble.Batch
}

func (c *pebbleChanges) set(key, value []byte)       { _ = c.batch.Set(key, value, nil) }
func (c *pebbleChanges) delete(key []byte)           { _ = c.batch.Delete(key, nil) }
func (c *pebbleChanges) deleteRange(from, to []byte) { _ = c.batch.DeleteRange(from, to, nil) }
func (c *pebbleChanges) apply() error                { return c.db.Apply(c.batch, pebble.NoSync) }

// pebbleLogger reports Pebble's errors. Its Fatalf does not end the process, because the database is only a cache.
type pebbleLogger struct{ logger *slog.Logger }

func (pebbleLogger) Infof(string, ...any) {}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.logger.Warn("the local store of derivation state reports an error", "error", fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.logger.Error("the local store of derivation state failed; restart the broker", "error", fmt.Sprintf(format, args...))
}
