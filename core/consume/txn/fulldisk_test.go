package txn

import (
	"context"
	"log/slog"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// fullPartition has room only for essential appends.
type fullPartition struct{ statelog.Partition }

func (p fullPartition) Append(ctx context.Context, a partition.Append) (partition.Appended, error) {
	if !a.Essential {
		return partition.Appended{}, errcode.New(errcode.DiskFull, "the disk is full")
	}
	return p.Partition.Append(ctx, a)
}

func TestTransactionIsDecidedOnAFullDisk(t *testing.T) {
	w := newWorld(t)
	defer w.tasks.Wait()
	open := w.ask(Request{Do: Init}).Next
	requests := transaction(open)
	w.ask(requests[0])
	w.c = New(fullPartition{w.log.Elect()}, w, &w.counts, slog.New(slog.DiscardHandler))
	w.refused(requests[1], errcode.DiskFull)
	_, _ = w.try(Request{Do: Abort, Transaction: open}) // its completion waits for space
	w.mu.Lock()
	defer w.mu.Unlock()
	if commit, marked := w.marks[open][left]; !marked || commit {
		t.Errorf("markers: %v", w.marks)
	}
}
