package replica

import "io"

// SnapshotState returns the state in the data of the snapshot with an index, and the last entry that the state
// includes. That is a later one for a snapshot that a leader has sent.
func SnapshotState(index uint64, data io.Reader) (state io.Reader, includes uint64, err error) {
	h, _, state, err := readBaseHeader(data)
	return state, max(index, h.state), err
}
