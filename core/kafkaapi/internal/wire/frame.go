package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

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

// encode appends the frame of a response to an empty buffer.
func encode(out []byte, r *Request, resp kmsg.Response) []byte {
	forVersion(resp, r.Version)
	out = kbin.AppendInt32(append(out, 0, 0, 0, 0), r.correlation)
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		out = append(out, 0) // no tags
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-sizeBytes))
	return out
}
