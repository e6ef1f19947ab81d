package sink

import (
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
)

// A record that is in flight during an upgrade must keep its id.
func TestDigestGolden(t *testing.T) {
	const zeros, null = "\x00\x00\x00\x00\x00\x00\x00", "\xff\xff\xff\xff\xff\xff\xff\xff"
	r := record.Record{Timestamp: 7, Value: []byte("ab"), Headers: []record.RecordHeader{{Key: []byte("h"), Value: []byte{}}}}
	want := xxhash.Sum64String(zeros + "\x07" + null + zeros + "\x02ab" + zeros + "\x01h" + zeros + "\x00")
	if got := DigestOf(&r); got != want {
		t.Errorf("got %x, want %x", got, want)
	}
}
