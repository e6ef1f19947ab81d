package queue

const (
	// PendingBytes is the memory that is counted for a pending record: a span of its own, with spare capacity.
	// Settling records can split spans but never raises Bytes, so it need not be refused when memory is short.
	PendingBytes = 80

	queueBytes     = 2 << 10 // includes three names of the maximum length
	partitionBytes = 64
)

// Bytes estimates the maximum memory of the queue with its current pending records. It is 0 for nil.
func (q *Queue) Bytes() int64 {
	if q == nil {
		return 0
	}
	bytes := queueBytes + partitionBytes*int64(q.Source.Partitions)
	for i := range q.pending {
		bytes += PendingBytes * q.pending[i].len()
	}
	return bytes
}
