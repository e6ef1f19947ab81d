package queuestate

import (
	"maps"
	"math"
	"slices"
)

// Config is what the user sets of a queue.
type Config struct {
	Topic           string `json:"topic"` // or a view
	LeaseMS         int64  `json:"lease_ms"`
	MaxDeliveries   int32  `json:"max_deliveries,omitempty"`    // 0: no limit
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"` // "": dead records are discarded
	MaxPending      int64  `json:"max_pending"`
	// DeadLetterID is the id of the topic that DeadLetterTopic named when it was set; 0 if it was not recorded.
	DeadLetterID uint64 `json:"dead_letter_id,omitempty"`
	// DueHeader names the record header that holds a due time; "" if the queue has none.
	DueHeader string `json:"due_header,omitempty"`
	// ShareGroup is the id of the share group that owns the queue; "" if a user has created it. ShareRevision is the
	// revision of the group's settings from which the other fields follow.
	ShareGroup    string `json:"share_group,omitempty"`
	ShareRevision int64  `json:"share_revision,omitempty"`
}

// Source is the topic that Config.Topic names in one version of the metadata.
type Source struct {
	ID         uint64 `json:"id"` // 0: there is none
	Partitions int32  `json:"partitions"`
	AsOf       uint64 `json:"as_of"`
	View       uint64 `json:"view,omitempty"` // the version of the view; 0 for a topic
}

// Queue is the state of one queue. Methods change it in place: Clone one that others read. Times are milliseconds since 1970.
type Queue struct {
	Config
	Source Source

	next    map[int32]int64 // the first unread offset, by partition
	epochs  map[int32]int32 // see Position; missing if unknown
	pending spans

	// A record that was read and is not finished is in exactly one of pending, delayed and invalid.
	delayed timers
	// invalid has the records with an invalid due time that have no dead-letter topic. Their Timer.Due is not a time, but the
	// revision at which they are read again.
	invalid  timers
	revision int64 // rises when the settings or the view change while there are invalid records
	losses   Losses
}

// New makes a queue that begins at the offsets in start, by partition, and at the beginning of all other partitions.
func New(config Config, source Source, start []int64) *Queue {
	q := &Queue{Config: config, Source: source, next: map[int32]int64{}}
	for partition, offset := range start {
		q.next[int32(partition)] = offset
	}
	return q
}

// Clone returns a copy that shares nothing mutable with q.
func (q *Queue) Clone() *Queue {
	return &Queue{
		Config: q.Config, Source: q.Source,
		next: maps.Clone(q.next), epochs: maps.Clone(q.epochs), pending: slices.Clone(q.pending),
		delayed: slices.Clone(q.delayed), invalid: slices.Clone(q.invalid), revision: q.revision, losses: q.losses,
	}
}

// Outdated reports whether Follow would change q. A new coordinator may have older metadata than its predecessor, which is
// ignored. So is the absence of the topic: a view that is deleted and made again keeps its place.
func (q *Queue) Outdated(s Source) bool {
	return s.ID != 0 && s.AsOf > q.Source.AsOf &&
		(s.ID != q.Source.ID || s.Partitions != q.Source.Partitions || s.View != q.Source.View)
}

// Follow takes over added partitions, and begins anew if the name now belongs to another topic.
func (q *Queue) Follow(s Source) {
	if !q.Outdated(s) {
		return
	}
	if s.ID != q.Source.ID {
		clear(q.next)
		q.pending, q.delayed, q.invalid, q.epochs = nil, nil, nil, nil
	}
	if s.View != q.Source.View {
		q.unblock()
		q.retryInvalid()
	}
	q.Source = s
}

// Room is how many more records may become pending.
func (q *Queue) Room() int64 {
	room := q.MaxPending
	for i := range q.pending {
		room -= q.pending[i].len()
	}
	return max(0, room)
}

// Stall counts the records that fill a queue although no consumer can finish them.
type Stall struct {
	Blocked int64 `json:"blocked,omitempty"` // the view fails on them
	Dead    int64 `json:"dead,omitempty"`    // their dead letters are not stored
}

// Stall returns the zero value unless the queue is full, and has only such records.
func (q *Queue) Stall() (stall Stall) {
	for i := range q.pending {
		switch s := &q.pending[i]; {
		case s.Blocked:
			stall.Blocked += s.len()
		case s.State == dead:
			stall.Dead += s.len()
		default:
			return Stall{}
		}
	}
	if q.Room() > 0 {
		return Stall{}
	}
	return stall
}

// Unread returns the unread range of each partition, or nothing while there is no room.
func (q *Queue) Unread() []Range {
	if q.Room() == 0 {
		return nil
	}
	ranges := make([]Range, q.Source.Partitions)
	for partition := range q.Source.Partitions {
		ranges[partition] = Range{partition, q.next[partition], math.MaxInt64}
	}
	return ranges
}

// Need is what is to be done with a record.
type Need uint8

// The needs of a record.
const (
	Nothing       Need = iota // it is leased, delayed or finished
	FirstDelivery             // it is unread
	Redelivery
	DeadLetter
)

// Need returns what is to be done with a record now.
func (q *Queue) Need(p Place, now int64) Need {
	if p.Offset >= q.next[p.Partition] {
		return FirstDelivery
	}
	if s, ok := q.pending.get(p); ok {
		return q.need(s, now)
	}
	return Nothing
}

func (q *Queue) need(s status, now int64) Need {
	switch {
	case s.Until > now:
		return Nothing
	case s.State == dead || q.exhausted(s):
		return DeadLetter
	}
	return Redelivery
}

func (q *Queue) exhausted(s status) bool {
	return q.MaxDeliveries > 0 && s.Deliveries >= q.MaxDeliveries
}

// Due returns a range for each partition that has pending records with a need. It begins with the record that has waited
// longest, so that one that keeps failing does not starve those behind it, and ends with the last.
func (q *Queue) Due(need Need, now int64) []Range {
	var ranges []Range
	var since int64 // of the last range's first record
	for _, s := range q.pending {
		switch last := len(ranges) - 1; {
		case q.need(s.status, now) != need:
		case last < 0 || ranges[last].Partition != s.Partition:
			ranges, since = append(ranges, s.Range), s.Until
		case s.Until < since:
			ranges[last], since = s.Range, s.Until
		default:
			ranges[last].To = s.To
		}
	}
	return ranges
}

// NextDue returns the first time after now at which a lease or a delay ends; math.MaxInt64 if none does.
func (q *Queue) NextDue(now int64) int64 {
	first := int64(math.MaxInt64)
	for i := range q.pending {
		if until := q.pending[i].Until; until > now {
			first = min(first, until)
		}
	}
	for _, c := range q.delayed {
		if c.earliest > now {
			first = min(first, c.earliest)
		}
	}
	return first
}

// Scan is what a read of the topic has found.
type Scan struct {
	Range
	Found []int64 // every offset in the range that has a record, ascending
	// Delayed has the found records whose due time is in the future or invalid, by ascending offset.
	Delayed []Timer
}

// Observe takes over what a read has found. Unread records become available, as far as there is room. Delayed records that were never
// delivered get a timer instead. Records that are due and were not found are finished: compaction, retention or a
// changed view has removed them.
func (q *Queue) Observe(scan Scan, now int64) {
	for _, s := range slices.Clone(q.pending.overlapping(scan.Range)) {
		for offset := max(s.From, scan.From); s.Until <= now && offset < min(s.To, scan.To); offset++ {
			if _, found := slices.BinarySearch(scan.Found, offset); !found {
				q.pending.remove(Place{scan.Partition, offset})
			}
		}
	}
	q.delay(scan, q.advance(scan))
}

// advance moves the first unread offset through a scan, and returns the timers of the records that did not become pending.
func (q *Queue) advance(scan Scan) (delayed []Timer) {
	next := q.next[scan.Partition]
	if !scan.contains(next) {
		return nil
	}
	first, _ := slices.BinarySearch(scan.Found, next)
	room := q.Room()
	for _, offset := range scan.Found[first:] {
		if i, ok := slices.BinarySearchFunc(scan.Delayed, Timer{Offset: offset}, byOffset); ok && q.keepsTimer(scan.Delayed[i]) {
			delayed = append(delayed, scan.Delayed[i])
			continue
		}
		if room == 0 {
			scan.To = offset
			break
		}
		room--
		q.pending.set(Place{scan.Partition, offset}, status{State: available})
	}
	q.next[scan.Partition] = scan.To
	return delayed
}

// Truncate forgets the records from end on, which their log has lost: others will get their offsets.
func (q *Queue) Truncate(end Place) {
	if next := q.next[end.Partition]; next > end.Offset {
		lost := Range{end.Partition, end.Offset, next}
		q.Observe(Scan{Range: lost}, math.MaxInt64)
		q.delayed.cut(lost)
		q.invalid.cut(lost)
		q.next[end.Partition] = end.Offset
	}
}

// Position is how far a queue has read a partition.
type Position struct {
	Next        int64 // the first unread offset
	LeaderEpoch int32 // no record that the queue has read has a greater one; 0 if unknown
}

// Position returns the position in a partition.
func (q *Queue) Position(partition int32) Position {
	return Position{q.next[partition], q.epochs[partition]}
}

// SetLeaderEpoch records that the position in a partition is valid under a leader epoch. It ignores 0.
func (q *Queue) SetLeaderEpoch(partition, epoch int32) {
	if epoch == 0 {
		return
	}
	if q.epochs == nil {
		q.epochs = map[int32]int32{}
	}
	q.epochs[partition] = epoch
}

// Progress is how far a queue has come in a partition. The counts are of records that were read and are not finished.
type Progress struct {
	Next      int64 `json:"next"` // the first unread offset
	Available int64 `json:"available,omitempty"`
	Leased    int64 `json:"leased,omitempty"`
	Delayed   int64 `json:"delayed,omitempty"`
	Dead      int64 `json:"dead,omitempty"`
}

// Settled returns, by partition, the offset before which the queue needs no record.
func (q *Queue) Settled() []int64 {
	all := make([]int64, q.Source.Partitions)
	for partition := range q.Source.Partitions {
		all[partition] = min(q.next[partition], q.delayed.firstOffset(partition), q.invalid.firstOffset(partition))
		for _, s := range q.pending.overlapping(Range{partition, 0, q.next[partition]}) {
			all[partition] = min(all[partition], s.From)
		}
	}
	return all
}

// Progress returns the progress by partition.
func (q *Queue) Progress(now int64) []Progress {
	all := make([]Progress, q.Source.Partitions)
	for partition := range q.Source.Partitions {
		p := &all[partition]
		due, delayed := q.delayed.countDue(partition, now)
		retried, invalid := q.invalid.countDue(partition, q.revision)
		*p = Progress{Next: q.next[partition], Available: due + retried, Delayed: delayed, Dead: invalid}
		for _, s := range q.pending.overlapping(Range{partition, 0, p.Next}) {
			switch need := q.need(s.status, now); {
			case s.State == dead || need == DeadLetter:
				p.Dead += s.len()
			case need == Redelivery:
				p.Available += s.len()
			case s.State == leased && !s.Blocked:
				p.Leased += s.len()
			default:
				p.Delayed += s.len()
			}
		}
	}
	return all
}
