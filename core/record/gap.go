package record

import "math"

// AppendGap appends batches that span n offsets and have no records. They are control batches, which no consumer gets.
// A log assigns offsets consecutively, so a copy needs them wherever its source has no record.
func AppendGap(dst []byte, n int64) []byte {
	for ; n > 0; n -= math.MaxInt32 {
		var w Builder
		w.attributes, w.epoch, w.baseTimestamp, w.maxTimestamp = AttrControl, -1, NoTimestamp, NoTimestamp
		w.producer = Producer{ID: NoProducerID, Epoch: NoProducerEpoch, BaseSequence: NoSequence}
		dst = append(dst, make([]byte, HeaderSize)...)
		w.putHeader(dst[len(dst)-HeaderSize:], CodecNone, int32(min(n, math.MaxInt32)-1))
	}
	return dst
}

// IsGap reports whether the batch was made by AppendGap.
func (b Batch) IsGap() bool { return b.IsControl() && b.Count() == 0 }
