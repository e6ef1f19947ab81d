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

// keeps reports whether a tombstone may hide a row.
func (i inspection) keeps(partition int32, offset int64) bool {
	if int(partition) >= len(i.ends) || offset >= i.ends[partition] {
		return true
	}
	_, found := slices.BinarySearch(i.hiding[partition], offset)
	return found
}

// inspect loads the keys of a topic into a copy of its own. It finds nothing in a topic that has never been a table, if its
// rows exceed maxBytes or its keys alone exceed a table.
func (m *Manager) inspect(ctx context.Context, topic *metadata.Topic, maxBytes int64) (inspection, error) {
	found := inspection{at: time.Now(), hiding: make([][]int64, topic.Partitions)}
	var err error
	// An open transaction hides the rows after it, which matter to the tombstones of other partitions.
	if found.ends, err = m.ends(ctx, topic, topic.Partitions > 1); err != nil {
		return inspection{}, err
	}
	f := &follower{table: &table{Manager: m, name: topic.Name, id: topic.ID}, sweptAt: found.at}
	if f.rows, err = m.newRows(ctx, rowCache{}); err != nil {
		return inspection{}, err
	}
	defer f.rows.drop(errStopped)
	f.rows.usage.onlyKeys = true
	wasTable := slices.Contains(metadata.History{Image: m.Image()}.FormerTables(), topic.ID)
	for movedAt := time.Now(); !reaches(f.offsets(), found.ends); {
		before := f.remaining(found.ends)
		err := f.round(ctx)
		if fault := f.rows.fault.Load(); fault != nil {
			err = *fault
		}
		switch {
		case !wasTable && (f.rows.usage.bytes+f.rows.usage.omitted > maxBytes || errors.As(err, new(overQuota))):
			return found, nil
		case err != nil:
			return inspection{}, err
		case f.remaining(found.ends) < before:
			movedAt = time.Now()
		case time.Since(movedAt) > maxWait:
			return inspection{}, errors.New("a transaction is open")
		}
	}
	err = found.collect(f.rows, f.starts())
	return found, err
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
