package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	sizeBytes   = 4 // the length before each frame
	prefixBytes = 8 // key, version and correlation id
)

var errMalformed = errors.New("malformed request")

// decode parses a frame after its prefix. reserve gets the number of array elements before they are allocated.
func decode(a *API, r *Request, frame []byte, reserve func(elements int) error) (kmsg.Request, error) {
	q := a.Key.Request()
	q.SetVersion(r.Version)
	w := walker{Reader: kbin.Reader{Src: frame}, flexible: q.IsFlexible()}
	if id := w.NullableString(); id != nil {
		r.ClientID = *id
	}
	w.tags()
	body := w.Src
	if w.walk(a.layouts[r.Version]()); !w.ok() {
		return nil, fmt.Errorf("%w: %s v%d is incomplete or has over %d elements",
			errMalformed, a.Key.Name(), r.Version, maxElements)
	}
	if err := reserve(w.elements); err != nil {
		return nil, err
	}
	if err := q.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("%w: %s v%d: %w", errMalformed, a.Key.Name(), r.Version, err)
	}
	return q, nil
}

// Segmented is a response that is sent without copying its large parts.
type Segmented interface {
	// Segments returns what AppendTo would, in pieces of which the first begins with head.
	Segments(head []byte) []Segment
}

// Segment is a piece of a frame: bytes in memory, then bytes in a file.
type Segment struct {
	Bytes []byte
	// File, unless nil, writes FileSize bytes that are in the page cache. The writer may have a SendFile method.
	File     io.WriterTo
	FileSize int
}

// encode returns the frame of a response, or nil if one of its strings is too long for the protocol.
func encode(r *Request, resp kmsg.Response) (frame []Segment, size int) {
	forVersion(resp, r.Version)
	if t, ok := resp.(kmsg.SetThrottleResponse); ok && r.throttled > 0 {
		t.SetThrottle(int32(r.throttled.Milliseconds()))
	}
	head := kbin.AppendInt32(make([]byte, sizeBytes, 128), r.correlation)
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		head = append(head, 0) // no tags
	}
	if s, ok := resp.(Segmented); ok {
		frame = s.Segments(head)
	} else {
		frame = []Segment{{Bytes: resp.AppendTo(head)}}
	}
	if frame[0].Bytes == nil {
		return nil, 0
	}
	for _, segment := range frame {
		size += len(segment.Bytes) + segment.FileSize
	}
	binary.BigEndian.PutUint32(frame[0].Bytes, uint32(size-sizeBytes))
	return frame, size
}
