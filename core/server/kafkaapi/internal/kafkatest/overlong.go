package kafkatest

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// LongestString is the longest string that the Kafka protocol allows.
var LongestString = strings.Repeat("x", math.MaxInt16)

// Overlong is a request of a flexible version in which LongestString gets one more byte, which kmsg would not encode.
type Overlong struct{ kmsg.Request }

// AppendTo implements kmsg.Request.
func (q Overlong) AppendTo(dst []byte) []byte {
	compact := func(s string) []byte { return append(binary.AppendUvarint(nil, uint64(len(s)+1)), s...) }
	return bytes.Replace(q.Request.AppendTo(dst), compact(LongestString), compact(LongestString+"x"), 1)
}
