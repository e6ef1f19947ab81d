// Package boltlog is a raft.LogStore in a bbolt file, for groups whose entries are few and small: the
// metadata group. Partitions use package log.
package boltlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/wasmill/wasmill/raftstore/internal/boltfile"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Log implements raft.LogStore. Safe for concurrent use.
//
// The log is fail-stop: what a failed commit left on disk is unknown, and bbolt goes on from what is in
// memory, so every later change returns the same error. Reads go on. The exception is a commit that found the disk full
// and left the log as it was: it can be retried.
type Log struct {
	fsys     vfs.FS
	name     string
	onFailed func(error)
	store    *raftboltdb.BoltStore
	close    func() error // once
	sealed   uint64       // from this index on all entries have checksums

	reading sync.RWMutex // shared during a read; below change

	change sync.Mutex // held during a commit; covers failed
	failed error      // of the first commit that failed
}

// Open opens or makes the file, whose directory must exist. One process may have it open. onFailed is called
// once, when the log has failed; it must not call the log.
func Open(fsys vfs.FS, name string, onFailed func(error)) (*Log, error) {
	l := &Log{fsys: fsys, name: name, onFailed: onFailed}
	l.close = sync.OnceValue(l.closeStore)
	err := boltfile.Prepare(fsys, name)
	if err == nil {
		// raftboltdb makes its buckets within New.
		err = l.commit(func() (err error) {
			if l.store, err = raftboltdb.New(raftboltdb.Options{Path: name, BoltOptions: boltfile.Options(fsys)}); err != nil {
				return err
			}
			l.sealed, err = sealedFrom(l.store)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("open log: %w", errors.Join(err, l.Close()))
	}
	return l, nil
}

// commit runs one transaction, durable when it returns nil.
func (l *Log) commit(transaction func() error) error {
	return l.fsys.CommitMapped(l.name, func() error { return boltfile.Call(l.name, transaction) })
}

// changeStore is commit, unless one has failed. unchanged reports that the transaction is certainly not visible.
func (l *Log) changeStore(transaction func() error, unchanged func() bool) error {
	l.change.Lock()
	defer l.change.Unlock()
	if l.failed != nil {
		return l.failed
	}
	err := l.commit(transaction)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("commit log %s: %w", l.name, err)
	// bbolt writes a transaction to unused pages, syncs them, and then writes the meta page that refers to them. Readers
	// see that page as soon as it is written. If they see no change, nothing refers to the pages that failed.
	if vfs.IsFull(err) && unchanged() {
		return err
	}
	l.failed = err
	l.onFailed(err)
	return err
}

// lacks reports that the log certainly has no entry at an index.
func (l *Log) lacks(index uint64) bool {
	return errors.Is(l.GetLog(index, new(raft.Log)), raft.ErrLogNotFound)
}

// FirstIndex implements raft.LogStore; 0 if there are no entries.
func (l *Log) FirstIndex() (uint64, error) { return l.readIndex(l.store.FirstIndex) }

// LastIndex implements raft.LogStore; 0 if there are no entries.
func (l *Log) LastIndex() (uint64, error) { return l.readIndex(l.store.LastIndex) }

func (l *Log) readIndex(read func() (uint64, error)) (index uint64, err error) {
	l.reading.RLock()
	defer l.reading.RUnlock()
	err = boltfile.Call(l.name, func() (err error) {
		index, err = read()
		return err
	})
	return index, err
}

// GetLog implements raft.LogStore. It returns raft.ErrLogNotFound itself, not wrapped.
func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	l.reading.RLock()
	defer l.reading.RUnlock()
	err := boltfile.Call(l.name, func() error { return l.store.GetLog(index, entry) })
	if err == nil {
		err = l.unseal(index, entry)
	}
	var damage *boltfile.Damage
	if err == nil || err == raft.ErrLogNotFound || errors.As(err, &damage) || errors.Is(err, bolterrors.ErrDatabaseNotOpen) { //nolint:errorlint // raft compares so
		return err
	}
	return &boltfile.Damage{File: l.name, Reason: fmt.Sprintf("entry %d: %v", index, err)} // it is not what was stored
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. The entries are durable when it returns.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	sealed := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		sealed[i] = seal(entry)
	}
	return l.changeStore(func() error { return l.store.StoreLogs(sealed) },
		func() bool { return len(entries) > 0 && l.lacks(entries[0].Index) })
}

// The checksum of an entry is stored behind its extensions: CRC-32C, little-endian, of index and term, 8 bytes each,
// of the type, 1 byte, and of the data and the extensions before it. Versions before stored none, and no extensions:
// the first index that this one may have written is kept too, as an entry may lose its extensions by damage.
const checksumSize = 4

var sealedKey = []byte("sealed_from")

// sealedFrom is the index from which on all entries have checksums. It is fixed when the file is opened by a version
// that has them.
func sealedFrom(store *raftboltdb.BoltStore) (uint64, error) {
	index, err := store.GetUint64(sealedKey)
	if err == nil || !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return index, err
	}
	last, err := store.LastIndex()
	if err != nil {
		return 0, err
	}
	return last + 1, store.SetUint64(sealedKey, last+1)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(entry *raft.Log, extensions []byte) uint32 {
	head := binary.LittleEndian.AppendUint64(nil, entry.Index)
	head = binary.LittleEndian.AppendUint64(head, entry.Term)
	sum := crc32.Checksum(append(head, byte(entry.Type)), castagnoli)
	return crc32.Update(crc32.Update(sum, castagnoli, entry.Data), castagnoli, extensions)
}

// seal returns the entry as it is stored.
func seal(entry *raft.Log) *raft.Log {
	sealed := *entry
	sealed.Extensions = binary.LittleEndian.AppendUint32(slices.Clip(entry.Extensions), checksum(entry, entry.Extensions))
	return &sealed
}

// unseal takes the checksum out of an entry that was read.
func (l *Log) unseal(index uint64, entry *raft.Log) error {
	n := len(entry.Extensions) - checksumSize
	switch {
	case entry.Index != index:
		return fmt.Errorf("its stored index is %d", entry.Index)
	case n == -checksumSize && index < l.sealed: // of a version before
		return nil
	case n < 0 || binary.LittleEndian.Uint32(entry.Extensions[n:]) != checksum(entry, entry.Extensions[:n]):
		return errors.New("its checksum does not match")
	}
	entry.Extensions = entry.Extensions[:n:n]
	return nil
}

// DeleteRange implements raft.LogStore, for any inclusive range.
func (l *Log) DeleteRange(first, last uint64) error {
	return l.changeStore(func() error { return l.store.DeleteRange(first, last) },
		func() bool { return l.GetLog(last, new(raft.Log)) == nil })
}

// EraseDeleted overwrites what the file still holds of deleted entries. Changes and reads wait meanwhile.
func (l *Log) EraseDeleted() error {
	l.change.Lock()
	defer l.change.Unlock()
	if l.failed != nil {
		return l.failed
	}
	l.reading.Lock()
	defer l.reading.Unlock()
	if err := boltfile.EraseFreePages(l.fsys, l.name); err != nil {
		return fmt.Errorf("erase deleted entries of %s: %w", l.name, err)
	}
	return nil
}

// Close closes the file. It is idempotent.
func (l *Log) Close() error { return l.close() }

func (l *Log) closeStore() error {
	if l.store == nil {
		return nil
	}
	return l.store.Close()
}
