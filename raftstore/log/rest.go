package log

// Rest describes the part of a log from an offset on. The sizes are estimates.
type Rest struct {
	Bytes       int64
	SealedBytes int64 // of the sealed segments
	SealedEnd   int64 // where the active segment begins
}

// RestOf describes a log from an offset on. It does no I/O.
func RestOf(l *Log, offset int64) Rest {
	st := l.segmentList.state.Load()
	if len(st.segments) == 0 {
		return Rest{}
	}
	sealed, end := len(st.segments)-1, st.tail().nextOffset
	r := Rest{SealedBytes: sizeWithin(st.segments[:sealed], offset, end), SealedEnd: st.segments[sealed].baseOffset}
	r.Bytes = r.SealedBytes + sizeWithin(st.segments[sealed:], offset, end)
	return r
}

// sizeWithin estimates the bytes that the records in [from, to) take in some segments.
func sizeWithin(segments []*segment, from, to int64) (bytes int64) {
	for _, s := range segments {
		tail := s.tail.Load()
		if wanted := min(to, tail.nextOffset) - max(from, s.baseOffset); wanted > 0 {
			bytes += int64(float64(tail.size-segmentHeaderSize) * float64(wanted) / float64(tail.nextOffset-s.baseOffset))
		}
	}
	return bytes
}
