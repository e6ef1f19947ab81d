package record

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"
)

// TestMarkerGolden: from the attributes on, a marker is Kafka's control batch, field by field.
func TestMarkerGolden(t *testing.T) {
	const golden = "0030" + "00000000" + "00000000000003e8" + "00000000000003e8" + // attributes, last offset delta, timestamps
		"0000000000000007" + "0004" + "ffffffff" + "00000001" + // producer id, epoch, sequence, count
		"20000000" + "08" + "0000000%d" + "0c" + "000000000000" + "00" // the record: head, key, value, headers
	ended := Transaction{7, 3}
	for kind, commit := range []bool{false, true} {
		b := ended.Marker(commit, 1000)
		if got := hex.EncodeToString(b[offAttributes:]); got != fmt.Sprintf(golden, kind) {
			t.Errorf("the marker is %s", got)
		}
		if got, err := b.Commits(); got != commit || err != nil || b.Transaction() != ended || b.Validate(Limits{}) != nil {
			t.Errorf("it is read as %v of %v, %v", got, b.Transaction(), err)
		}
		if b.ClearProducer(); b.ValidateProduced(Limits{}) == nil {
			t.Error("a client can send it")
		}
	}
}

// TestEnlist: the batches that came stay as they are, and a copy of an enlisted one can be produced again.
func TestEnlist(t *testing.T) {
	var w Builder
	w.Append(Record{Value: []byte("v")})
	plain, err := w.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	two := bytes.Repeat(plain, 2)
	for b := range All(Transaction{7, 3}.Enlist(two)) {
		if !b.IsTransactional() || b.Transaction() != (Transaction{7, 3}) || b.HasSequence() || b.ContinuesProducer() || b.Validate(Limits{}) != nil {
			t.Errorf("enlisted: %x", b)
		}
		if b.ValidateProduced(Limits{}) == nil || Batch(two).IsTransactional() {
			t.Error("a client can send it, or what came has changed")
		}
		if b.ClearProducer(); !bytes.Equal(b, plain) {
			t.Errorf("cleared: %x", b)
		}
	}
}

func FuzzTransaction(f *testing.F) {
	f.Add([]byte("7.32766"))
	f.Add([]byte(Transaction{7, 3}.Marker(true, 1)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if parsed, err := ParseTransaction(string(data)); err == nil {
			if again, err := ParseTransaction(parsed.String()); err != nil || again != parsed || parsed.Marker(true, 0).ProducerEpoch() <= 0 {
				t.Errorf("%v is read back as %v, %v", parsed, again, err)
			}
		}
		if b, _, err := Split(data); err == nil {
			if commits, err := b.Commits(); commits && (err != nil || !b.IsControl()) {
				t.Errorf("%x commits", b)
			}
		}
	})
}
