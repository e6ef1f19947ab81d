package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	sizeBytes   = 4 // the length before each frame
	prefixBytes = 8 // key, version and correlation id
)

var errMalformed = errors.New("malformed request")

// decode parses a frame after its prefix.
func decode(key kmsg.Key, r *Request, frame []byte) (kmsg.Request, error) {
	q := key.Request()
	q.SetVersion(r.Version)
	in := kbin.Reader{Src: frame}
	if id := in.NullableString(); id != nil {
		r.ClientID = *id
	}
	if q.IsFlexible() {
		for n := in.Uvarint(); n > 0 && in.Ok(); n-- {
			in.Uvarint()
			in.Span(int(in.Uvarint()))
		}
	}
	if !in.Ok() {
		return nil, fmt.Errorf("%w: %s v%d has an incomplete header", errMalformed, key.Name(), r.Version)
	}
	if err := q.ReadFrom(in.Src); err != nil {
		return nil, fmt.Errorf("%w: %s v%d: %w", errMalformed, key.Name(), r.Version, err)
	}
	return q, nil
}

// Segmented is a response that is sent without copying its large parts.
type Segmented interface {
	// Segments returns what AppendTo would, in pieces of which the first begins with head.
	Segments(head []byte) net.Buffers
}

// encode returns the frame of a response.
func encode(r *Request, resp kmsg.Response) (frame net.Buffers, size int) {
	forVersion(resp, r.Version)
	head := kbin.AppendInt32(make([]byte, sizeBytes, 128), r.correlation)
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		head = append(head, 0) // no tags
	}
	if s, ok := resp.(Segmented); ok {
		frame = s.Segments(head)
	} else {
		frame = net.Buffers{resp.AppendTo(head)}
	}
	for _, segment := range frame {
		size += len(segment)
	}
	binary.BigEndian.PutUint32(frame[0], uint32(size-sizeBytes))
	return frame, size
}
