package queuestate

const (
	// PendingBytes is the memory that is counted for a pending record: a span of its own, with spare capacity.
	// Settling records can split spans but never raises Bytes, so it need not be refused when memory is short.
	PendingBytes = 80
	// TimerBytes is the memory that admission assumes for a new timer. Most take less.
	TimerBytes = 16

	chunkBytes     = 128     // without its data
	queueBytes     = 2 << 10 // includes four names of the maximum length
	partitionBytes = 64
)

// Bytes estimates the maximum memory of the queue with its current pending records and timers. It is 0 for nil.
func (q *Queue) Bytes() int64 {
	if q == nil {
		return 0
	}
	bytes := queueBytes + int64(len(q.ShareGroup)) + partitionBytes*int64(q.Source.Partitions)
	for i := range q.pending {
		bytes += PendingBytes * q.pending[i].len()
	}
	for _, set := range []timers{q.delayed, q.invalid} {
		for _, c := range set {
			bytes += chunkBytes + int64(cap(c.data))
		}
	}
	return bytes
}
