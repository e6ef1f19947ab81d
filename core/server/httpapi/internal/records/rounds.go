package records

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// readPart is one partition of what is read, and how far.
type readPart struct {
	broker.FetchPartition
	bounds broker.FetchedPartition // as of the last round, without records
	search *api.SearchProgress     // of the last round

	end     int64 // the first high watermark from a leader: a reading that does not follow ends there
	started bool  // end is known
}

func boundsOf(fp *broker.FetchedPartition) broker.FetchedPartition {
	return broker.FetchedPartition{
		HighWatermark: fp.HighWatermark, LogStartOffset: fp.LogStartOffset, Provisional: fp.Provisional,
	}
}

// rounds reads partitions of a topic round by round, and renders their records. Every partition's records come in
// their order; those of several partitions come as they are found.
type rounds struct {
	source Source
	parts  []readPart // sorted by partition
	writer recordWriter
	follow bool
	gaps   bool // an event says so when records were removed before they were read; else it is an error
	left   int  // records that may still be given; -1: any number

	maxText int // bytes of a round's text after which no further record is begun
	turn    int // which partition is asked first, as later ones may get less
	asked   []int
	req     broker.FetchRequest
}

// leastShare is the least that is asked of each of many partitions at a time, in bytes.
const leastShare = 16 << 10

// done reports whether all was read that there was, or may be given.
func (r *rounds) done() bool {
	return r.left == 0 || !r.follow && !slices.ContainsFunc(r.parts, readPart.open)
}

// open reports whether a reading that does not follow has more to read here.
func (p readPart) open() bool { return !p.started || p.Offset < p.end }

// fetch asks every partition that is not at its end for what there is; the answer is the caller's to release.
func (r *rounds) fetch(ctx context.Context, maxBytes, minBytes int, wait time.Duration) (*broker.FetchResponse, error) {
	r.asked, r.req.Partitions = r.asked[:0], r.req.Partitions[:0]
	for i := range r.parts {
		if at := (r.turn + i) % len(r.parts); r.follow || r.parts[at].open() {
			r.asked = append(r.asked, at)
		}
	}
	r.turn++
	share := max(maxBytes/len(r.asked), min(leastShare, maxBytes))
	for _, at := range r.asked {
		r.parts[at].MaxBytes = share
		r.req.Partitions = append(r.req.Partitions, r.parts[at].FetchPartition)
	}
	r.req.MinBytes, r.req.Wait = minBytes, wait
	return r.source.Fetch(ctx, r.req)
}

// read appends the records of one round, and returns how many there are. What was appended before an error counts.
func (r *rounds) read(ctx context.Context, dst []byte, maxBytes, minBytes int, wait time.Duration) (out []byte, n int, err error) {
	resp, err := r.fetch(ctx, maxBytes, minBytes, wait)
	if err != nil {
		return dst, 0, err
	}
	defer resp.Release()
	for i := range resp.Partitions {
		var count int
		if dst, count, err = r.append(ctx, dst, r.asked[i], &resp.Partitions[i]); err != nil {
			return dst, n, err
		}
		n += count
	}
	return dst, n, nil
}

// append appends what one partition gave, and moves on in it.
func (r *rounds) append(ctx context.Context, dst []byte, at int, fp *broker.FetchedPartition) ([]byte, int, error) {
	part := &r.parts[at]
	if fp.Err != nil {
		if r.gaps && isTrimmed(fp, part.Offset) {
			return r.skipGap(dst, at, fp.LogStartOffset), 0, nil
		}
		return dst, 0, withBounds(fp).With("partition", part.Partition)
	}
	part.bounds, part.search = boundsOf(fp), broker.SearchOf(fp)
	if !part.started && !fp.Provisional {
		part.started, part.end = true, fp.HighWatermark
	}
	if r.left == 0 {
		return dst, 0, nil
	}
	w := &r.writer
	w.partition, w.from, w.limit = part.Partition, part.Offset, r.left
	w.count, w.full, w.max = 0, false, max(1, r.maxText-len(dst))
	if w.events {
		w.idBefore, w.idAfter = appendSeen(w.idBefore[:0], "", r.parts[:at], ","), appendSeen(w.idAfter[:0], ",", r.parts[at+1:], "")
	}
	out, err := w.appendAll(ctx, dst, fp.Batches)
	if err != nil {
		return out, w.count, err
	}
	part.Offset = w.next(fp)
	w.separate = w.separate || w.count > 0
	if r.left > 0 {
		r.left -= w.count
	}
	return out, w.count, nil
}

// isTrimmed reports whether a partition failed as retention has removed what comes at an offset.
func isTrimmed(fp *broker.FetchedPartition, offset int64) bool {
	return fp.Err.Code == errcode.OffsetOutOfRange && offset < fp.LogStartOffset
}

// skipGap goes on at a partition's log start, with an event that says which offsets are missing.
func (r *rounds) skipGap(dst []byte, at int, logStart int64) []byte {
	part := &r.parts[at]
	dst = append(dst, `event: gap`+"\n"+`data: {"partition":`...)
	dst = strconv.AppendInt(dst, int64(part.Partition), 10)
	dst = append(dst, `,"from":`...)
	dst = strconv.AppendInt(dst, part.Offset, 10)
	dst = append(dst, `,"to":`...)
	dst = strconv.AppendInt(dst, logStart, 10)
	dst = append(dst, "}\n"...)
	part.Offset = logStart
	return r.appendPosition(dst)
}

// appendPosition appends the id of an event stream's position, and ends the event. Without data it is no event to the
// client, which remembers the id all the same.
func (r *rounds) appendPosition(dst []byte) []byte {
	dst = appendSeen(append(dst, "id: "...), "", r.parts[:1], "")
	return append(appendSeen(dst, ",", r.parts[1:], ""), "\n\n"...)
}

// appendSeen appends partition:offset of the last offset that was read of each partition, -1 for none.
func appendSeen(dst []byte, before string, parts []readPart, after string) []byte {
	for i := range parts {
		dst = appendPair(append(dst, before...), parts[i].Partition, parts[i].Offset-1)
		dst = append(dst, after...)
	}
	return dst
}

func appendPair(dst []byte, partition int32, offset int64) []byte {
	dst = append(strconv.AppendInt(dst, int64(partition), 10), ':')
	return strconv.AppendInt(dst, offset, 10)
}

// next is the offsets to go on from, as the parameter offset takes them: partition:offset, with commas between them.
func (r *rounds) next() string {
	var out []byte
	for i := range r.parts {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendPair(out, r.parts[i].Partition, r.parts[i].Offset)
	}
	return string(out)
}
