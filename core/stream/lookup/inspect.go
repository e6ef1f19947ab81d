package lookup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// maxHiding bounds the tombstones that an inspection lists.
const maxHiding = 100_000

// inspection lists the tombstones of a topic that hid rows at a time. It is immutable.
type inspection struct {
	at     time.Time // zero if there was none
	ends   []int64   // by partition: tombstones from this offset on are not judged
	hiding [][]int64 // by partition: sorted offsets
}

// keeps reports whether a tombstone may hide a row. Other tombstones may expire, because an application may use a key
// in several partitions.
func (i inspection) keeps(partition int32, offset int64) bool {
	if int(partition) >= len(i.ends) || offset >= i.ends[partition] {
		return true
	}
	_, found := slices.BinarySearch(i.hiding[partition], offset)
	return found
}

// inspect reads a topic twice into a copy of its own: first the tombstones, then all records with their keys. The size of the
// copy therefore does not depend on the number of rows. Tombstones beyond about maxBytes are left to a later inspection.
func (m *Manager) inspect(ctx context.Context, topic *metadata.Topic, maxBytes int) (inspection, error) {
	began := time.Now()
	// An open transaction hides the rows after it, which matter to the tombstones of other partitions.
	ends, err := m.ends(ctx, topic, topic.Partitions > 1)
	if err != nil {
		return inspection{}, err
	}
	copied, err := m.newRows(ctx, rowCache{})
	if err != nil {
		return inspection{}, err
	}
	defer copied.drop(errStopped)
	t, size := &table{Manager: m, name: topic.Name, id: topic.ID}, 0
	first := &follower{table: t, rows: copied, inspects: func(key []byte, v *version) (bool, error) {
		if v.value == nil {
			size += len(key) + len(v.encoded) + fieldBytes
		}
		return v.value == nil, nil
	}}
	if err := first.readTo(ctx, ends, func() bool { return size > maxBytes }); err != nil {
		return inspection{}, err
	}
	second := &follower{table: t, rows: copied, inspects: func(key []byte, _ *version) (bool, error) {
		e, err := copied.latest(key)
		return e != nil, err
	}}
	if err := second.readTo(ctx, ends, func() bool { return false }); err != nil {
		return inspection{}, err
	}
	found := inspection{at: began, ends: ends, hiding: make([][]int64, topic.Partitions)}
	for number := range min(len(ends), len(first.partitions)) {
		ends[number] = min(ends[number], first.partitions[number].next)
	}
	err = found.collect(copied, second.starts())
	return found, err
}

// readTo reads until the follower has reached ends, or has enough.
func (f *follower) readTo(ctx context.Context, ends []int64, enough func() bool) error {
	for movedAt := time.Now(); !reaches(f.offsets(), ends) && !enough(); {
		before := f.remaining(ends)
		err := f.round(ctx)
		if fault := f.rows.fault.Load(); fault != nil {
			err = *fault
		}
		switch {
		case err != nil:
			return err
		case f.remaining(ends) < before:
			movedAt = time.Now()
		case time.Since(movedAt) > maxWait:
			return errors.New("a transaction is open")
		}
	}
	return nil
}

// remaining counts the offsets before ends that a follower has not read.
func (f *follower) remaining(ends []int64) (offsets int64) {
	for number, end := range ends {
		if number < len(f.partitions) {
			end -= f.partitions[number].next
		}
		offsets += max(end, 0)
	}
	return offsets
}

func (i *inspection) collect(r *rows, starts logStarts) error {
	if r.usage.conflicts == 0 {
		return nil
	}
	listed := 0
	err := r.store.Scan("", "\xff", func(_, value []byte) bool {
		for v := range entry(value).versions() {
			switch {
			case v.value != nil || int(v.partition) >= len(i.ends) || !entry(value).hasRowBefore(&v, starts):
			case listed < maxHiding:
				i.hiding[v.partition], listed = append(i.hiding[v.partition], v.offset), listed+1
			default:
				i.ends[v.partition] = min(i.ends[v.partition], v.offset)
			}
		}
		return true
	})
	for _, offsets := range i.hiding {
		slices.Sort(offsets)
	}
	return err
}

func (e entry) hasRowBefore(tombstone *version, starts logStarts) bool {
	for v := range e.versions() {
		older := tombstone.newerThan(&v)
		if v.partition == tombstone.partition {
			older = v.offset < tombstone.offset
		}
		if older && v.value != nil && starts.retain(&v) {
			return true
		}
	}
	return false
}
