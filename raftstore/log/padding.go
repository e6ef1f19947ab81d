package log

import "math/bits"

// blockSize is what file systems allocate and the page cache holds, and maxPadding the most zeros that a write of
// entries ends with.
const (
	blockSize  = 4 << 10
	maxPadding = 256 << 10
)

var zeros [maxPadding]byte

// padding is up to where the active segment's blocks were written as a whole. A write that ends behind that goes on
// with zeros, which are no frames:
//
//   - To the end of the block, at least. The rest of it is what an earlier use of a recycled file left there, and a
//     block that is written in part must be read from the disk first, if it is not in the page cache any more.
//   - Of a file that was not written before, further: up to the next power of two, or multiple of maxPadding. The page
//     cache then takes few large pieces in place of many small ones, and a sync has to note for the first of several
//     writes alone that these blocks hold data now. A write of more than half of maxPadding gets no such zeros: the
//     next write is likely to pass them, and its sync would write the same blocks again. Neither does a write while
//     several logs compete for the disk's bandwidth.
//
// So the zeros are no more than the frames that follow, or have come before: an idle log writes next to nothing. The
// zero value is for a file of which nothing is known.
type padding struct {
	whole    int64
	recycled bool // its blocks were written in an earlier use
}

// paddingFrom describes a segment that ends at a position and has been read or written there.
func paddingFrom(end int64) padding { return padding{whole: roundUp(end, blockSize)} }

// after returns the zeros that follow a write from start to end of a segment, and notes that they are written.
func (p *padding) after(start, end, capacity int64, crowded bool) []byte {
	if end <= p.whole {
		return nil
	}
	step := int64(blockSize)
	if !p.recycled && !crowded && end-start <= maxPadding/2 {
		step = min(maxPadding, int64(1)<<bits.Len64(uint64(end-1)))
	}
	p.whole = max(end, min(roundUp(end, step), capacity))
	return zeros[:p.whole-end]
}

func roundUp(n, step int64) int64 { return (n + step - 1) &^ (step - 1) }
