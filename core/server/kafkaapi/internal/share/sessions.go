package share

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/broker"
)

const (
	// maxSessions is Kafka's default for group.share.max.share.sessions.
	maxSessions = 2000
	// maxPartitions bounds the partitions of all sessions, which take 20 bytes each. maxSessionPartitions bounds those of one,
	// and with that its responses.
	maxPartitions, maxSessionPartitions = 1 << 19, 1 << 15

	openEpoch, closeEpoch = 0, -1
)

var (
	errNoSession = refusal{kerr.ShareSessionNotFound, "this broker has no share session for the member; open one"}
	errEpoch     = refusal{kerr.InvalidShareSessionEpoch, "the request does not have the next epoch of the share session; open another"}
	errFull      = refusal{kerr.ShareSessionLimitReached, fmt.Sprintf(
		"a broker allows %d share sessions, with %d partitions each and %d in total; use fewer consumers or topics",
		maxSessions, maxSessionPartitions, maxPartitions)}
)

// partition is a partition of a topic or view.
type partition struct {
	topic  [16]byte
	number int32
}

func (p partition) compare(q partition) int {
	return cmp.Or(bytes.Compare(p.topic[:], q.topic[:]), cmp.Compare(p.number, q.number))
}

type sessionKey struct{ group, member string }

// connection identifies the connection that has opened a session. The session ends with it.
type connection struct{ watched bool }

// session is the state of a member at this broker. It holds no offsets: the queues know which records have its lease.
type session struct {
	broker.ShareSession
	key   sessionKey
	owner *connection

	// The lock of the sessions covers the fields below.
	epoch      int32           // of the next request
	partitions []partition     // sorted; never changed in place
	topics     map[string]bool // in which it may hold records
}

// sessions are the share sessions of a broker. They are safe for concurrent use.
type sessions struct {
	mu         sync.Mutex
	all        map[sessionKey]*session
	partitions int
}

func newSessions() *sessions { return &sessions{all: map[sessionKey]*session{}} }

// open starts a session without partitions. It returns the member's earlier session if that is to be closed.
func (ss *sessions) open(key sessionKey, owner *connection) (s, ended *session, _ error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	old := ss.all[key]
	if old == nil && len(ss.all) >= maxSessions {
		return nil, nil, errFull
	}
	s = &session{
		ShareSession: broker.ShareSession{Group: key.group, Lease: rand.Uint64() | 1},
		key:          key, owner: owner, epoch: 1, topics: map[string]bool{},
	}
	if old != nil {
		ss.removeLocked(old)
	}
	if old != nil && old.owner == owner { // as in Kafka, the member can still acknowledge its records
		s.Lease, s.topics, old = old.Lease, maps.Clone(old.topics), nil
	}
	ss.all[key] = s
	return s, old, nil
}

// advance checks the epoch of a request in an open session, and expects the next. closeEpoch removes the session.
func (ss *sessions) advance(key sessionKey, epoch int32) (*session, error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.all[key]
	switch {
	case epoch == openEpoch:
		return nil, errEpoch
	case s == nil:
		return nil, errNoSession
	case epoch == closeEpoch:
		ss.removeLocked(s)
	case epoch != s.epoch:
		return nil, errEpoch
	default:
		s.epoch = max(1, epoch+1)
	}
	return s, nil
}

// update changes the partitions of a session, and returns them. If there is no room, it removes the session.
func (ss *sessions) update(s *session, added []partition, forgotten map[partition]bool) ([]partition, error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.all[s.key] != s {
		return nil, errNoSession
	}
	if len(added)+len(forgotten) == 0 {
		return s.partitions, nil
	}
	next := slices.DeleteFunc(slices.Concat(s.partitions, added), func(p partition) bool { return forgotten[p] })
	slices.SortFunc(next, partition.compare)
	next = slices.Clone(slices.Compact(next))
	growth := len(next) - len(s.partitions)
	if ss.partitions+growth > maxPartitions || len(next) > maxSessionPartitions {
		ss.removeLocked(s)
		return nil, errFull
	}
	s.partitions, ss.partitions = next, ss.partitions+growth
	return next, nil
}

// note records the topics in which a fetch has leased records, or may have. It reports whether the session is still open.
func (ss *sessions) note(s *session, topics []string) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, name := range topics {
		s.topics[name] = true
	}
	return ss.all[s.key] == s
}

// topicsOf returns the topics in which a session may hold records.
func (ss *sessions) topicsOf(s *session) []string {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return slices.Collect(maps.Keys(s.topics))
}

// disconnect removes and returns the sessions of a connection.
func (ss *sessions) disconnect(owner *connection) (ended []*session) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.all {
		if s.owner == owner {
			ss.removeLocked(s)
			ended = append(ended, s)
		}
	}
	return ended
}

func (ss *sessions) removeLocked(s *session) {
	delete(ss.all, s.key)
	ss.partitions -= len(s.partitions)
}
