// Package statelogtest has a partition for tests of coordinators, whose leaders change and whose appends fail on demand.
package statelogtest

import (
	"context"
	"errors"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// Log is a partition in memory, which several brokers lead one after the other: each is a leader.
type Log struct {
	mu         sync.Mutex // covers the fields below
	batches    []record.Batch
	start, end int64
	leadership replica.Leadership
	Appends    int    // that were tried
	Fail       error  // of the next append, which is not written
	Before     func() // called before every append, without mu; may be nil
}

// Leader is a broker's view of the log. It believes to lead under a leadership, which others may have ended.
type Leader struct {
	*Log
	believes replica.Leadership
}

// Elect begins another leadership.
func (l *Log) Elect() *Leader {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leadership++
	return &Leader{l, l.leadership}
}

var errLost = errcode.New(errcode.NotLeaderOrFollower, "another broker leads")

// Lead implements statelog.Partition.
func (l *Leader) Lead() (replica.Leadership, error) { return l.believes, nil }

// Confirm implements statelog.Partition.
func (l *Leader) Confirm() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.believes != l.leadership {
		return errLost
	}
	return nil
}

// Append implements statelog.Partition.
func (l *Leader) Append(_ context.Context, a partition.Append) (partition.Appended, error) {
	if l.Before != nil {
		l.Before()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Appends++
	if err := l.Fail; err != nil {
		l.Fail = nil
		return partition.Appended{}, err
	}
	if a.Leadership != l.leadership {
		return partition.Appended{}, errLost
	}
	for b, err := range record.All(a.Data) {
		if err != nil {
			return partition.Appended{}, err
		}
		b.SetBaseOffset(l.end)
		l.end = b.NextOffset()
		l.batches = append(l.batches, b)
	}
	return partition.Appended{}, nil
}

// Fetch implements statelog.Partition.
func (l *Leader) Fetch(dst []byte, offset int64, _ int) (partition.Fetched, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.batches {
		if b.NextOffset() > offset {
			return partition.Fetched{Batches: append(dst, b...), Next: b.NextOffset()}, nil
		}
	}
	return partition.Fetched{}, errors.New("there is nothing")
}

// Bounds implements statelog.Partition.
func (l *Leader) Bounds() partition.Bounds {
	l.mu.Lock()
	defer l.mu.Unlock()
	return partition.Bounds{LogStart: l.start, HighWatermark: l.end}
}

// DeleteRecords implements statelog.Partition.
func (l *Leader) DeleteRecords(_ context.Context, before int64) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = before
	return before, nil
}
