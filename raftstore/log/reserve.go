package log

import (
	"errors"
	"fmt"
)

// spareBytes are kept free beyond all reservations, for entries that are stored without one: no-ops and
// configurations, which raft must be able to store on a full disk, and new log start offsets, which free
// space.
const spareBytes = 32 << 10

// Reserve makes sure that one entry with n bytes of data and extensions can be stored without asking the
// file system for space, in addition to everything reserved before. The reservation holds until Release,
// which is called when the entry is stored or never will be. After an error (ErrDiskFull, ErrFailed,
// ErrClosed) nothing is reserved.
//
// While there is room, Reserve does not take mu, which an append holds during its sync: writers must be able
// to queue behind one sync in order to share the next. Without mu it reads reserved and then room, and adds
// to reserved only if reserved is unchanged. Room may have changed in between:
//
//   - It grew: no harm.
//   - An append took room for a frame. Its entry counts in reserved until Release, which comes after the room
//     was noted: read in this order, reserved may be too high for the room, never too low. An entry without
//     reservation takes from the spare.
//   - A roll replaced it by the room of the new segment, which ensureLocked had made large enough for all of
//     reserved.
//   - A truncation or Reset changed the segments. They note the new room before they return; an entry that was
//     admitted until then may have to ask for space when it is stored.
//
// With mu, want is added to reserved first, and room is made for the sum. In the other order the same room
// could be promised twice: B, with mu, finds room for reserved+b; A, without, finds room for reserved+a and
// adds a; B adds b.
func (a *allocator) Reserve(n int) error {
	if n < 0 || n > maxFramePayload {
		return fmt.Errorf("%w: %d bytes", ErrMalformedEntry, n)
	}
	want := frameSize(int64(n))
	for a.head.Failed() == nil {
		reserved := a.reserved.Load()
		if reserved+want+a.spare() > a.room.Load() {
			break
		}
		if a.reserved.CompareAndSwap(reserved, reserved+want) {
			return nil
		}
	}
	a.head.mu.Lock()
	defer a.head.mu.Unlock()
	if err := a.head.usableLocked(); err != nil {
		return err
	}
	reserved := a.reserved.Add(want)
	if err := a.ensureLocked(reserved + a.spare()); err != nil {
		a.reserved.Add(-want)
		return fmt.Errorf("reserve %d bytes: %w", n, err)
	}
	return nil
}

// Release ends a reservation of n bytes. It must come after the StoreLogs of its entry has returned.
func (a *allocator) Release(n int) { a.reserved.Add(-frameSize(int64(n))) }

// ReserveEssential is Reserve for a small entry that retention may be waiting for. On a full disk it uses the room of
// KeepRoom and half of the spare, and after that a segment which is too small for Reserve to use.
func (a *allocator) ReserveEssential(n int) error {
	if err := a.Reserve(n); !errors.Is(err, ErrDiskFull) {
		return err
	}
	a.head.mu.Lock()
	defer a.head.mu.Unlock()
	defer a.noteRoomLocked()
	err := a.head.usableLocked()
	need := a.reserved.Add(frameSize(int64(n))) + a.raftSpare()/2
	for a.noteRoomLocked(); err == nil && need > a.room.Load(); a.noteRoomLocked() {
		err = a.growNextLocked(roundUp(need+segmentHeaderSize, blockSize))
	}
	if err != nil {
		a.Release(n)
		return fmt.Errorf("reserve %d bytes: %w", n, err)
	}
	return nil
}

// KeepRoom makes Reserve leave so many more bytes for the frames of essential entries. It replaces the previous call.
func (a *allocator) KeepRoom(bytes int64) { a.head.kept.Store(bytes) }

// spare is the room that Reserve leaves.
func (a *allocator) spare() int64 { return a.raftSpare() + a.head.kept.Load() }

func (a *allocator) raftSpare() int64 { return min(spareBytes, a.segmentBytes.Load()/8) }

// noteRoomLocked stores the size of the frames that fit into one of two segments, the active or the next
// one: so many can be stored with at most one roll, wherever their boundaries lie. It must be called after
// everything that takes room away. A room that is too low only makes Reserve take mu.
func (a *allocator) noteRoomLocked() {
	room := int64(0)
	if a.head.active != nil {
		room = a.head.active.capacity - a.head.writtenLocked().size
	}
	if a.next != nil {
		room = max(room, a.next.capacity-segmentHeaderSize)
	}
	if a.head.closed {
		room = 0
	}
	a.room.Store(room)
}

// ensureLocked makes room for n bytes of frames.
func (a *allocator) ensureLocked(n int64) error {
	defer a.noteRoomLocked()
	for a.noteRoomLocked(); n > a.room.Load(); a.noteRoomLocked() {
		if err := a.growNextLocked(a.nextCapacityLocked(n)); err != nil {
			return err
		}
	}
	return nil
}
