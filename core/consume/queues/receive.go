package queues

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
)

const (
	// maxReceiveBytes bounds the records of one response. Only its first record may exceed it.
	maxReceiveBytes = 1 << 20
	// maxIdle bounds how late waiting consumers notice that this broker no longer coordinates, or that their topic is back.
	maxIdle = time.Second
)

// bytes returns the consumer's limit, which only its first record may exceed.
func (w Want) bytes() int { return min(cmp.Or(w.MaxBytes, maxReceiveBytes), maxReceiveBytes) }

// receive waits in the queue's line, and serves that when it gets the turn. A wait that is cancelled returns no records.
func (c *Coordinator) receive(ctx context.Context, name string, partitions []int32, want Want) (Received, error) {
	if _, err := c.current(name); err != nil {
		return Received{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.lifetime, cancel)()
	l, leave := c.enterLine(name, partitions)
	defer leave()
	w := l.join(ctx, want)
	select {
	case <-w.done:
	case <-ctx.Done():
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
		for !w.answered() && ctx.Err() == nil {
			c.round(ctx, name, l)
		}
	}
	if l.leave(w); !w.answered() {
		return Received{}, nil
	}
	return w.got, w.err
}

// line returns the line for all partitions of a queue.
func (c *Coordinator) line(name string) *line {
	l, leave := c.enterLine(name, nil)
	leave()
	return l
}

// enterLine returns the line for some partitions of a queue. It is kept at least until leave is called.
func (c *Coordinator) enterLine(name string, partitions []int32) (l *line, leave func()) {
	var key []byte
	for _, p := range partitions {
		key = binary.AppendVarint(key, int64(p))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lines[name] == nil {
		c.lines[name] = map[string]*line{}
	}
	lines := c.lines[name]
	if l = lines[string(key)]; l == nil {
		l = newLine()
		l.partitions, lines[string(key)] = partitions, l
	}
	l.users++
	return l, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		l.users--
	}
}

// dropIdleLines forgets the lines for some partitions that have no consumer now.
func (c *Coordinator) dropIdleLines() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, lines := range c.lines {
		maps.DeleteFunc(lines, func(_ string, l *line) bool { return l.partitions != nil && l.users == 0 })
	}
}

// round reads once for all who wait, and answers those who get records or have waited long enough. If there is nothing, it waits
// until there may be something.
func (c *Coordinator) round(ctx context.Context, name string, l *line) {
	unchanged, interrupt := context.WithCancel(ctx)
	defer interrupt()
	waiters := l.begin(interrupt)
	s, err := c.selectFor(ctx, name, waiters, l)
	defer s.release()
	if ctx.Err() != nil {
		return // the next one takes the turn
	}
	l.skipping = len(s.delayed) > 0 && len(s.records) == 0
	l.recordBytes = 0
	if len(s.records) > 0 && s.passed == 0 && s.queue.Source.View == 0 {
		l.recordBytes = s.copied / len(s.records)
	}
	if len(s.reads) > 0 {
		l.unreadFirst = len(s.records) > 0 && s.records[0].need == queuestate.Redelivery
		err = c.deliver(name, l, s, waiters)
	}
	wait := maxIdle
	for _, w := range waiters {
		left := time.Until(w.deadline)
		if len(s.reads) > 0 {
			left += maxIdle // there may be more: even a consumer that does not wait is not told that there is nothing
		}
		if wait = min(wait, left); !w.answered() && (err != nil || left <= 0) {
			w.answer(Received{}, err)
		}
	}
	if err == nil && len(s.reads) == 0 && wait > 0 {
		due := min(s.queue.NextDue(s.now)-s.now, maxIdle.Milliseconds())
		unread := within(l.partitions, s.queue.Unread())
		if s.timersFull {
			unread = nil // their records would end the wait at once
		}
		c.topics.Await(unchanged, s.queue.Topic, unread, min(wait, time.Duration(due)*time.Millisecond))
	}
}

// selectFor reads as many records as waiters want. The selection is valid also after an error.
func (c *Coordinator) selectFor(ctx context.Context, name string, waiters []*waiter, l *line) (s *selection, err error) {
	s = &selection{memory: c.memory, state: c.state, needs: []queuestate.Need{queuestate.FirstDelivery, queuestate.Redelivery}}
	// The release and the wait for the next due time use one time. A job that became due between two would wake nobody.
	s.now, s.skipping, s.recordBytes = time.Now().UnixMilli(), l.skipping, l.recordBytes
	if s.queue, err = c.releaseDue(name, s.now); err != nil {
		return s, err
	}
	if _, err := c.bindings.BoundSource(s.queue); err != nil {
		return s, err
	}
	s.rule, s.timers = c.dueRule(s.queue), s.queue.Timers()
	for _, w := range waiters {
		s.limit += w.MaxRecords
		s.bytes = min(s.bytes+w.bytes(), maxReadBytes)
	}
	first := shuffled(within(l.partitions, s.queue.Due(queuestate.Redelivery, s.now)))
	second := shuffled(within(l.partitions, s.queue.Unread()))
	// A refusal ends the read, and must not starve redeliveries.
	if l.unreadFirst && s.admit(1) == nil && (s.rule.header == "" || admitsTimers(s.state, s.timers, 1)) {
		first, second = second, first
	}
	return s, s.read(ctx, c.topics, append(first, second...))
}

// shuffled gives each partition the same chance, as a read may end before it has come to the last.
func shuffled(ranges []queuestate.Range) []queuestate.Range {
	rand.Shuffle(len(ranges), func(i, j int) { ranges[i], ranges[j] = ranges[j], ranges[i] })
	return ranges
}

// deliver leases the selected records to the waiters in order, and answers those who got any when that is written.
func (c *Coordinator) deliver(name string, l *line, s *selection, waiters []*waiter) error {
	var shares []Received
	err := c.update(name, func(q *queuestate.Queue, now int64) {
		for same := s.observe(q, now); same && s.offered < len(s.records) && len(shares) < len(waiters); {
			shares = append(shares, s.lease(q, waiters[len(shares)].Want, now))
		}
	})
	s.release() // each request counts its own answer
	if err != nil {
		return err
	}
	var unsent []queuestate.Receipt
	for i, got := range shares {
		if (len(got.Records) > 0 || got.Ready) && !l.offer(waiters[i], got) {
			unsent = append(unsent, got.Receipts()...)
		}
	}
	if len(unsent) > 0 {
		_, err = c.settle(&Request{Queue: name, Action: queuestate.Undo, Receipts: unsent})
	}
	return err
}

// lease takes records out of the selection for one consumer. It leaves out those that were settled since they were read.
func (s *selection) lease(q *queuestate.Queue, want Want, now int64) Received {
	if want.Peek {
		return Received{Ready: true}
	}
	got := Received{Topic: q.Topic, TopicID: q.Source.ID, LeaseMS: cmp.Or(want.LeaseMS, q.LeaseMS)}
	got.Records = make([]Delivery, 0, min(len(s.records)-s.offered, want.MaxRecords))
	id := cmp.Or(want.Lease, rand.Uint64()|1) // random, so that no receipt of a deleted queue or topic fits its successor
	for alone := false; !alone && s.offered < len(s.records) && len(got.Records) < want.MaxRecords; s.offered++ {
		r := &s.records[s.offered]
		size := footprint(&r.record)
		if alone = q.Suspect(r.Place); len(got.Records) > 0 && (alone || got.Bytes+size > want.bytes()) {
			break
		}
		receipt := queuestate.Receipt{Place: r.Place, Lease: id}
		if count := q.Lease(receipt, now, now+got.LeaseMS); count > 0 {
			got.Records = append(got.Records, Delivery{receipt, count, r.record})
			got.Bytes += size
		}
	}
	return got
}
