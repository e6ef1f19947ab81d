package partition

import "github.com/wasmill/wasmill/core/record"

// Retention stops at an open transaction, so on a full disk its marker must not wait for retention. The log keeps room for
// one marker per open transaction.

// markerBytes bounds the entry of a marker, including its frame in the log.
const markerBytes = 192

// keepMarkerRoomLocked is called with stateMu held, after the open transactions may have changed.
func (m *machine) keepMarkerRoomLocked() { m.log.KeepRoom(int64(len(m.state.open)) * markerBytes) }

// reserve reserves room in the log for an append, and returns the size to release. It precedes the proposal, because a
// full disk in StoreLogs would depose the leader.
func (w *appender) reserve(a *Append, extensions int) (size int, err error) {
	size = len(a.Data) + extensions
	switch {
	case a.Essential, a.IsMarker() && w.machine.hasRoomFor(a.Data):
		return size, w.log.ReserveEssential(size)
	case a.Transactional():
		size += markerBytes // until the state has the transaction
	}
	return size, w.log.Reserve(size)
}

// hasRoomFor reports whether a marker ends an open transaction, or is a duplicate and writes nothing. Other markers get
// no kept room: producers whose writes fail could send any number of them.
func (m *machine) hasRoomFor(marker record.Batch) bool {
	parsed, err := record.ParseMarker(marker)
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	_, open := m.state.open[marker.ProducerID()]
	return err == nil && (open || parsed.Of.Before(m.state.firstUnended(marker.ProducerID())))
}
