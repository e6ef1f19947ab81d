package link

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

var testBudget = record.NewBudget(admission.Default().Unpack)

// batchAt builds a batch of the source. A producer other than 0 makes it transactional.
func batchAt(t testing.TB, base, producer int64, values ...string) record.Batch {
	o := record.BuilderOptions{Codec: record.Codec(base % 5)}
	if producer != 0 {
		o.Producer, o.Attributes = &record.Producer{ID: producer}, record.AttrTransactional
	}
	b := recordtest.Build(t, o, recordtest.Values(values...)...)
	b.SetBaseOffset(base)
	return b
}

func markerAt(base, producer int64, commit bool) record.Batch {
	b := record.Transaction{ProducerID: producer}.Marker(commit, 1)
	b.SetBaseOffset(base)
	return b
}

func response(aborted []abortedTransaction, batches ...record.Batch) *kmsg.FetchResponseTopicPartition {
	return &kmsg.FetchResponseTopicPartition{RecordBatches: []byte(slices.Concat(batches...)), AbortedTransactions: aborted}
}

// convert assigns offsets as the log does. It returns "OFFSET:VALUE" for each record, and the end of the log.
func convert(t testing.TB, p *kmsg.FetchResponseTopicPartition, end int64) (got []string, _ int64, _ error) {
	c := newConverter(testBudget, p, end, note{Epoch: noEpoch, Last: -1})
	defer c.release()
	for {
		more, err := c.entry(t.Context())
		if !more {
			return got, end, err
		}
		for b, err := range record.All(c.data) {
			if err == nil {
				err = b.Validate(record.StoredLimits())
			}
			if err != nil || b.ProducerID() >= 0 || b.IsTransactional() || b.IsControl() != b.IsGap() {
				t.Fatalf("a batch with attributes %#x and producer %d: %v", b.Attributes(), b.ProducerID(), err)
			}
			b.SetBaseOffset(end)
			if end = b.NextOffset(); !b.IsGap() {
				for _, r := range recordtest.Read(t, b) {
					got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
				}
			}
		}
		if end != c.next {
			t.Fatalf("the entry ends at %d, but claims %d", end, c.next)
		}
	}
}

func interleaved(t testing.TB) *kmsg.FetchResponseTopicPartition {
	return response([]abortedTransaction{{ProducerID: 1, FirstOffset: 9}, {ProducerID: 1, FirstOffset: 0}},
		batchAt(t, 0, 1, "lost"), batchAt(t, 1, 2, "a"), batchAt(t, 2, 0, "b"), batchAt(t, 3, 1, "lost"), markerAt(4, 1, false),
		batchAt(t, 5, 1, "c"), markerAt(6, 2, true), markerAt(7, 1, true), batchAt(t, 9, 1, "lost"), markerAt(10, 1, false))
}

func TestConversion(t *testing.T) {
	damaged := batchAt(t, 1, 0, "b")
	damaged[len(damaged)-1] ^= 1
	old := batchAt(t, 0, 0, "a")
	old[16] = 1
	for name, c := range map[string]struct {
		response  *kmsg.FetchResponseTopicPartition
		from, end int64
		want, err string
	}{
		"transactions":    {interleaved(t), 0, 11, "1:a 2:b 5:c", ""},
		"compacted":       {response(nil, batchAt(t, 7, 0, "a"), batchAt(t, 1<<33, 0, "b")), 2, 1<<33 + 1, "7:a 8589934592:b", ""},
		"inside a batch":  {response(nil, batchAt(t, 4, 3, "a", "b", "c")), 5, 7, "5:b 6:c", ""},
		"already copied":  {response(nil, batchAt(t, 0, 0, "a"), batchAt(t, 1, 0, "b"), batchAt(t, 0, 0, "a")), 1, 2, "1:b", ""},
		"partial batch":   {response(nil, batchAt(t, 0, 0, "a"), batchAt(t, 1, 0, "b")[:40]), 0, 1, "0:a", ""},
		"wrong checksum":  {response(nil, batchAt(t, 0, 0, "a"), damaged, batchAt(t, 2, 0, "c")), 0, 1, "0:a", "checksum"},
		"older format":    {response(nil, old), 0, 0, "", "message format 1"},
		"endless gap":     {response(nil, batchAt(t, 1<<60, 0, "a")), 0, 0, "", "more than a link can fill"},
		"negative offset": {response(nil, batchAt(t, -5, 0, "a")), 0, 0, "", "invalid offset"},
	} {
		got, end, err := convert(t, c.response, c.from)
		if strings.Join(got, " ") != c.want || end != c.end || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: got %q up to %d with error %v; want %q up to %d with %q", name, got, end, err, c.want, c.end, c.err)
		}
	}
}

func TestAbortedTransactionSpansEntries(t *testing.T) {
	large := strings.Repeat("x", entryBytes)
	got, end, err := convert(t, response([]abortedTransaction{{ProducerID: 1}},
		batchAt(t, 0, 1, "lost"), batchAt(t, 5, 0, large), batchAt(t, 6, 1, "lost"), markerAt(7, 1, false)), 0)
	if len(got) != 1 || end != 8 || err != nil {
		t.Errorf("got %d records up to %d: %v", len(got), end, err)
	}
}

func TestProbe(t *testing.T) {
	last := recordtest.Values("b")[0]
	for want, p := range map[probed]*kmsg.FetchResponseTopicPartition{
		probeUndecided: response(nil, batchAt(t, 3, 0, "a")),
		probeSame:      response(nil, batchAt(t, 3, 0, "a", "b", "c")),
		probeDifferent: response(nil, batchAt(t, 4, 0, "other")),
		probeAbsent:    response(nil, batchAt(t, 5, 0, "b")),
	} {
		c := newConverter(testBudget, p, 6, note{Last: 4, Sum: fingerprint(&last)})
		if got, err := c.probe(t.Context()); got != want || err != nil {
			t.Errorf("got %d, want %d: %v", got, want, err)
		}
		c.release()
	}
}

func FuzzConversion(f *testing.F) {
	f.Add(interleaved(f).RecordBatches, uint8(1))
	f.Fuzz(func(t *testing.T, batches []byte, from uint8) {
		p := response([]abortedTransaction{{ProducerID: 1}}, bytes.Clone(batches))
		if _, end, _ := convert(t, p, int64(from)); end < int64(from) {
			t.Errorf("the log moves back to %d", end)
		}
	})
}

func TestNoteFormat(t *testing.T) {
	const stored = `{"epoch":3,"last":41,"sum":7,"begin":2,"skipped":5,"ranges":[{"from":10,"to":15}],"skipped_at":"2026-01-02T03:04:05Z"}`
	n, err := parseNote(stored)
	if err != nil || n.String() != stored {
		t.Fatalf("got %s: %v", n, err)
	}
	n = n.skip(15, 20)
	if len(n.Ranges) != 1 || n.Ranges[0].To != 20 || n.Last != -1 || n.Epoch != noEpoch {
		t.Errorf("after an adjacent range: %s", n)
	}
	for from := int64(100); from < 1000; from += 100 {
		n = n.skip(from, from+1)
	}
	if len(n.Ranges) != keptRanges || n.Ranges[keptRanges-1].From != 900 || n.Skipped != 19 {
		t.Errorf("after many ranges: %s", n)
	}
}
