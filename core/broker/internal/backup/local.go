package backup

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// sessionExpiry is how long a session that is not renewed keeps segments from being removed.
	sessionExpiry = time.Minute
	maxSessions   = 8
	// confirmParallelism bounds the concurrent leadership checks. Each waits only for the network.
	confirmParallelism = 256
)

type partitionID struct {
	topic  uint64
	number int32
}

// sessions are this broker's parts of backup sessions. Safe for concurrent use.
type sessions struct {
	catalog *catalog.Catalog
	files   *semaphore.Weighted // that keep deleted and moved partitions readable

	mu       sync.Mutex // covers the fields below; above partition.appender.mu
	held     *hold      // nil while writes are not held
	captured map[string]*session
}

// hold blocks the writes to all partitions that this broker leads.
type hold struct {
	session    string
	partitions map[partitionID]partition.Hold
	until      time.Time
	expiry     *time.Timer
}

type session struct {
	partitions map[partitionID]*partition.Capture // immutable
	expiry     *time.Timer
}

// hold blocks writes until capture, release or the limit.
func (s *sessions) hold(id string, limit time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held != nil || len(s.captured) >= maxSessions {
		return errcode.New(errcode.Overloaded, "other backups are in progress")
	}
	h := &hold{session: id, partitions: map[partitionID]partition.Hold{}, until: time.Now().Add(limit)}
	for t := range s.catalog.States {
		for number, p := range t.Replicas {
			if held, err := partition.HoldProposals(p); err == nil {
				h.partitions[partitionID{uint64(t.ID), number}] = held
			}
		}
	}
	s.held, h.expiry = h, time.AfterFunc(limit, func() { s.unhold(id) })
	return nil
}

// takeHold returns the hold of a session, or nil. The caller must release its partitions.
func (s *sessions) takeHold(id string) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.held
	if h == nil || h.session != id {
		return nil
	}
	h.expiry.Stop()
	s.held = nil
	return h
}

func (s *sessions) unhold(id string) {
	if held := s.takeHold(id); held != nil {
		for _, h := range held.partitions {
			h.Release()
		}
	}
}

// capture captures and releases the held partitions. It omits those whose leadership it cannot confirm.
func (s *sessions) capture(ctx context.Context, id string) ([]api.BackupPartition, error) {
	held := s.takeHold(id)
	if held == nil {
		return nil, errcode.New(errcode.RequestTimedOut, "the other brokers took too long to pause their writes")
	}
	captures := map[partitionID]*partition.Capture{}
	holding, cancel := context.WithDeadline(ctx, held.until)
	defer cancel()
	for at, h := range held.partitions {
		if c, err := h.Capture(holding); err == nil {
			c.Outlive(s.files)
			captures[at] = c
		}
		h.Release()
	}
	s.mu.Lock()
	s.captured[id] = &session{captures, time.AfterFunc(sessionExpiry, func() { s.release(id) })}
	s.mu.Unlock()

	confirmed := make(chan api.BackupPartition, len(captures))
	var g errgroup.Group
	g.SetLimit(confirmParallelism)
	for at, c := range captures {
		g.Go(func() error {
			if ctx.Err() == nil && c.Confirm() == nil {
				confirmed <- api.BackupPartition{
					TopicID: at.topic, Partition: at.number, Term: c.Term, Bytes: c.Bytes,
					StartOffset: c.StartOffset, CompactedEnd: c.CompactedEnd, EndOffset: c.EndOffset, TieredEnd: c.TieredEnd,
				}
			}
			return nil
		})
	}
	_ = g.Wait() // the functions return no errors
	close(confirmed)
	var list []api.BackupPartition
	for p := range confirmed {
		list = append(list, p)
	}
	return list, nil
}

// renew returns a session, or nil, and restarts its expiry.
func (s *sessions) renew(id string) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.captured[id]
	if found != nil {
		found.expiry.Reset(sessionExpiry)
	}
	return found
}

func (s *sessions) release(id string) {
	s.unhold(id)
	s.mu.Lock()
	found := s.captured[id]
	delete(s.captured, id)
	s.mu.Unlock()
	if found == nil {
		return
	}
	found.expiry.Stop()
	for _, c := range found.partitions {
		c.Release()
	}
}

func (s *sessions) releaseAll() {
	var ids []string
	s.mu.Lock()
	if s.held != nil {
		ids = append(ids, s.held.session)
	}
	for id := range s.captured {
		ids = append(ids, id)
	}
	s.mu.Unlock()
	for _, id := range ids {
		s.release(id)
	}
}

func (s *sessions) read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error) {
	found := s.renew(q.Session)
	if found == nil {
		return dst, errcode.New(errcode.NotFound,
			"the backup session expired, or broker %s restarted; run the backup again", q.Broker)
	}
	c := found.partitions[partitionID{uint64(q.TopicID), q.Partition}]
	switch {
	case c == nil:
		return dst, errcode.New(errcode.NotFound, "the backup session has no such partition on broker %s", q.Broker)
	case q.State:
		return append(dst, c.State...), nil
	}
	return c.ExportContext(ctx, dst, log.ExportRange{From: q.From, To: q.To, Full: endsChunk})
}

// A chunk ends, after minChunk, at an entry that its offset and size select, on average every chunkSpacing bytes. So
// when compaction changes one chunk, later chunks keep their boundaries. The last entry may exceed maxChunk.
const (
	minChunk     = 1 << 20
	chunkSpacing = 2 << 20
	maxChunk     = 6 << 20
)

func endsChunk(next int64, size, total int) bool {
	var offset [8]byte
	binary.LittleEndian.PutUint64(offset[:], uint64(next))
	return total >= maxChunk || total >= minChunk && xxhash.Sum64(offset[:])%chunkSpacing < uint64(size)
}
