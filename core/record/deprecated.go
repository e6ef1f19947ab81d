package record

// Murmur2 is the hash that Kafka clients use to choose the partition of a key.
//
// Deprecated: Use PartitionForKey.
func Murmur2(key []byte) uint32 { return murmur2(key) }

// ResetLike begins a batch with the header fields and the offset range of b.
//
// Deprecated: Use Replace.
func (w *Builder) ResetLike(b Batch) { w.resetLike(b) }

// SetLastOffsetDelta extends the offset range of the batch to delta, even if its records end earlier.
//
// Deprecated: Use ReplaceSpan.
func (w *Builder) SetLastOffsetDelta(delta int32) {
	w.start()
	w.forcedLast = int64(delta)
}
