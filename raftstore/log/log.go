package log

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// FlushMode is when the entries of StoreLogs become durable.
type FlushMode uint8

const (
	// FlushFsync makes entries durable before StoreLogs returns.
	FlushFsync FlushMode = iota
	// FlushRelaxed makes entries durable at the next Sync, or by itself after syncAfter, or when syncBehind more bytes
	// came, and waits for that only where two segments lack it. A power loss may remove acknowledged entries from the
	// end of the log, never from its middle.
	FlushRelaxed
)

// Segment capacities in bytes: the default limit, and the capacity of a log's first segment, which is the disk space that
// a partition takes at least. Each is segmentGrowth times the one before, up to the limit.
const (
	DefaultSegmentBytes = 64 << 20
	FirstSegmentBytes   = 128 << 10
	segmentGrowth       = 4
	maxSegmentBytes     = 2 << 30
)

// Under FlushRelaxed maintenance syncs when defaultSyncBehind bytes lack it, and syncAfter after the first of them: as
// often as an append under FlushFsync at most.
const (
	defaultSyncBehind = 8 << 20
	syncAfter         = time.Second
)

// Observer is told of appends and syncs. Its methods are called with locks of the log held: they must
// return quickly and must not call the log.
type Observer interface {
	// Appended is called after one StoreLogs with the number of its entries and the size of their frames.
	Appended(entries int, bytes int64)
	// Synced is called after each sync of a segment, or wait for the journal, with its duration.
	Synced(time.Duration)
}

// Options configure Open. The zero value is usable.
type Options struct {
	// SegmentBytes is the greatest capacity of a segment; 0 is DefaultSegmentBytes. A single append
	// that needs more gets a larger segment.
	SegmentBytes int64
	Flush        FlushMode
	Recycler     *Recycler // nil: dropped files are removed
	Journal      *Journal  // nil: the log always syncs its own files
	// Cache keeps sealed segments open; nil: the log has one of its own.
	Cache    *SegmentCache
	Logger   *slog.Logger // nil: no logs
	Observer Observer     // nil: none
	// OnFailed is called once, when the log fails for good, by the goroutine that met the failure. Locks
	// may be held: it must not call the log.
	OnFailed func(error)
	// OnRoll is called by StoreLogs, without locks, after a segment was sealed; lastIndex is its last
	// raft index. It must not block.
	OnRoll func(lastIndex uint64)
	// OnDamage is called when a compacted segment that is read through OpenCompacted is damaged. It must not block.
	OnDamage func(error)
	// MarkAfter is how long appends must pause before the log records that its last entries are durable. From then on,
	// Open reports damage to them instead of cutting them as a torn tail. 0 records nothing.
	MarkAfter time.Duration

	// syncBehind is how many bytes may lack a sync under FlushRelaxed; 0 is defaultSyncBehind.
	syncBehind int64
	// inline runs maintenance within StoreLogs, and never because time passes, so that tests see every operation in
	// order.
	inline bool
	// newSalt is replaced for golden files.
	newSalt func() uint64
}

func (o Options) withDefaults() Options {
	o.SegmentBytes = cmp.Or(o.SegmentBytes, DefaultSegmentBytes)
	o.syncBehind = cmp.Or(o.syncBehind, defaultSyncBehind)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Cache == nil {
		o.Cache = NewSegmentCache(defaultCached)
	}
	if o.newSalt == nil {
		o.newSalt = randomSalt
	}
	return o
}

func (o Options) validate() error {
	if o.SegmentBytes < 2*segmentHeaderSize || o.SegmentBytes > maxSegmentBytes {
		return fmt.Errorf("a segment size of %d bytes is not in %d..%d", o.SegmentBytes, 2*segmentHeaderSize, maxSegmentBytes)
	}
	return nil
}

// Log is the log of one partition: raft's log store and the storage of the records. All methods are safe
// for concurrent use. StoreLogs, DeleteRange, Retain and Reset exclude each other where they must; readers
// wait for none of them.
//
// Lock order: removeMu, syncer.syncing, head.mu, the journal or flusher.result, SegmentCache.mu, segment.mu,
// directory.indexFiles. readCursor.mu, transfer.mu and the recycler's mutex are held for memory accesses only, and nothing
// is locked under them.
type Log struct {
	// Each part refers only to parts above it. Log itself implements the operations that remove entries or replace
	// segments, because they change most of the parts in one critical section.
	files directory
	segmentList
	head
	transfer transfer
	inbox
	reader
	allocator
	syncer
	maintenance maintenance
	appender
	eraser

	// removeMu is held by Retain, RetentionOffset, DeleteRange and Reset from beginning to end, and while Compact replaces
	// segments. It covers which entries leave the log: while it is held, only the holder changes the state's base, start offset and first
	// segments, also where the holder releases head.mu to use the file system. An append holds head.mu alone and may
	// add entries and segments at the end meanwhile.
	removeMu sync.Mutex
	close    func() error
}

// newLog connects the parts of a log. It does no I/O.
func newLog(fsys vfs.FS, dir string, o Options) *Log {
	l := &Log{files: directory{fs: fsys, dir: dir, recycler: o.Recycler, cache: o.Cache, logger: o.Logger, newSalt: o.newSalt}}
	files, list, h := &l.files, &l.segmentList, &l.head
	h.report = func(cause, err error) {
		o.Logger.Error("log failed and accepts no more entries", "dir", dir, "error", cause)
		if o.OnFailed != nil {
			o.OnFailed(err)
		}
	}
	l.transfer.onDamage = o.OnDamage
	l.inbox = inbox{files: files, headMu: &h.mu}
	l.reader = reader{list: list, files: files}
	l.allocator = allocator{head: h, files: files, prepared: sync.NewCond(&h.mu)}
	l.allocator.segmentBytes.Store(o.SegmentBytes)
	l.syncer = syncer{
		head: h, list: list, flusher: newFlusher(o.Journal, o.Observer), flush: o.Flush,
		journaled: journaled{head: h, flusher: &l.syncer.flusher, journal: o.Journal},
		marker:    marker{head: h, durable: &l.syncer.durable, after: o.MarkAfter},
	}
	l.maintenance = maintenance{
		head: h, files: files, allocator: &l.allocator, syncer: &l.syncer, syncBehind: o.syncBehind, inline: o.inline,
	}
	l.appender = appender{
		head: h, list: list, allocator: &l.allocator, syncer: &l.syncer, maintenance: &l.maintenance,
		cache: o.Cache, recent: &l.reader.recent, journal: o.Journal, observer: o.Observer, onRoll: o.OnRoll,
	}
	l.eraser = eraser{removeMu: &l.removeMu, head: h, list: list, files: files, allocator: &l.allocator}
	l.close = sync.OnceValue(l.shutdown)
	return l
}

// IsMonotonic implements raft.MonotonicLogStore. The indexes have no gaps, but of a store that says so Raft
// deletes every entry when it installs a snapshot, also those after the snapshot, which it may have acknowledged:
// the log would end before what the leader counts as stored here. So it says no; Raft then compacts, which deletes
// nothing while TrailingLogs is out of reach, and whoever installs the snapshot calls Reset where it must.
func (l *Log) IsMonotonic() bool { return false }

// Close syncs the log and closes its files. Readers and retention calls must have returned. It is idempotent.
func (l *Log) Close() error { return l.close() }

func (l *Log) shutdown() error {
	var err error
	if l.head.Failed() == nil { // else it was reported when it happened
		err = l.syncer.Sync()
	}
	if l.head.Failed() == nil {
		err = l.syncer.journaled.sync()
	}
	l.head.mu.Lock()
	l.syncer.marker.flushLocked()
	l.head.closed = true
	l.syncer.journaled.closeLocked()
	l.reader.readersClosed.Store(true)
	l.maintenance.stopTimerLocked()
	l.allocator.noteRoomLocked()
	l.head.mu.Unlock()
	l.head.tasks.Wait() // none starts once closed is set

	l.head.mu.Lock()
	defer l.head.mu.Unlock()
	l.allocator.closeNextLocked()
	l.head.releaseLocked()
	l.syncer.forgetUnsyncedLocked()
	for _, s := range l.segmentList.state.Load().segments {
		l.files.cache.forget(s)
		s.close()
	}
	return err
}
