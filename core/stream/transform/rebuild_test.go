package transform

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// rewriteInto runs batches that are written to a topic with a limit.
func rewriteInto(t testing.TB, p *Pipeline, maxMessageBytes int, topics Topics, batches ...Batch) Rewritten {
	t.Helper()
	to := topicOf("orders", 1)
	to.MaxMessageBytes = maxMessageBytes
	r, err := NewRewriter(record.NewBudget(admission.Default().Unpack)).Rewrite(t.Context(), Unit{Topics: topics, Pipeline: p, Topic: to, Batches: batches})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestGrownBatchIsDivided: what a transform made larger than the topic's limit becomes several batches below it, which
// span the offsets and the sequences of the one that came.
func TestGrownBatchIsDivided(t *testing.T) {
	p := loadCommands(t, abi.PlaceWrite)
	const most = 100 << 10
	values := strings.Split("dGGGkGdGGdGF", "")
	for _, codec := range []record.Codec{record.CodecNone, record.CodecLZ4} {
		o := recordtest.Sequence(7, 1, 5)
		o.Codec = codec
		r := rewriteInto(t, p, most, fakeTopics{}, Batch{Data: recordtest.Build(t, o, recordtest.Values(values...)...)})
		next, batches, end := int64(0), 0, int64(len(values))
		for b, err := range record.All(r.Data) {
			if err != nil || len(b) > most || b.Validate(record.DefaultLimits()) != nil {
				t.Fatalf("a batch of %d bytes: %v, %v", len(b), err, b.Validate(record.DefaultLimits()))
			}
			if next < end && (b.BaseOffset() != next || b.ProducerID() != 7 || b.ContinuesProducer() != (next > 0)) {
				t.Errorf("%v: after %d comes a batch at %d of producer %d, continuing %v", codec, next, b.BaseOffset(), b.ProducerID(), b.ContinuesProducer())
			}
			next, batches = next+int64(b.LastOffsetDelta())+1, batches+1
		}
		if next != end+1 || (batches > 2) != (codec == record.CodecNone) {
			t.Errorf("%v: %d batches that span %d offsets, want %d and one of what F added", codec, batches, next, end)
		}
		stored := recordtest.Read(t, r.Data)
		for i, s := range stored[:len(stored)-1] {
			if want := map[byte]int{'G': wasmtest.GrownBytes, 'k': 1, 'F': 1}[values[s.Offset][0]]; len(s.Value) != want {
				t.Errorf("%v: record %d at %d has %d bytes, want %d", codec, i, s.Offset, len(s.Value), want)
			}
		}
		if len(stored) != 10 || r.Written != 10 {
			t.Errorf("%v: %d records, %d said to be written; want 10", codec, len(stored), r.Written)
		}
	}
}

// TestTooLargeIsTheRecordsFailure: a record that grew over its topic's limit, or is over that of the topic where it is
// routed, is rejected with the reason; the others of its batch are written.
func TestTooLargeIsTheRecordsFailure(t *testing.T) {
	p := loadCommands(t, abi.PlaceWrite)
	small := topicOf(wasmtest.CommandTopic, 3)
	small.MaxMessageBytes = 1000
	topics := fakeTopics{wasmtest.CommandTopic: small}
	long := "x" + strings.Repeat(".", 1000)
	r := rewriteInto(t, p, 4000, topics, Batch{Data: recordtest.Batch(t, "k", "G", long, "x", "k")})
	if len(r.Rejected) != 2 || r.Rejected[0].Index != 1 || r.Rejected[1].Index != 2 || len(r.Routed) != 1 || r.Written != 2 {
		t.Fatalf("%+v", r)
	}
	for i, name := range []string{"orders", wasmtest.CommandTopic} {
		if m := r.Rejected[i].Message; !strings.Contains(m, "too large") || !strings.Contains(m, name) || !strings.Contains(m, "max.message.bytes") {
			t.Errorf("the reason is %q", m)
		}
	}
}

// TestPartsAreTheWhole compares a pipeline over large compressed batches, which it gets in parts, with one over the same
// records in small ones, on the way in and through a view that gives a little at a time.
func TestPartsAreTheWhole(t *testing.T) {
	write, view := loadCommands(t, abi.PlaceWrite), loadCommands(t, abi.PlaceView)
	budget := record.NewBudget(admission.Default().Unpack)
	padding := bytes.Repeat([]byte{'.'}, 1<<20)
	const seed = 5
	rng := rand.New(rand.NewPCG(seed, seed))
	for range 20 {
		var large []record.Record
		var want, dropped []int
		for i := range 1 + rng.IntN(14) {
			command := "kkkdeF"[rng.IntN(6)]
			large = append(large, record.Record{OffsetDelta: int32(i), Timestamp: int64(i), Value: slices.Concat([]byte{command}, padding, []byte{'!'})})
			if command == 'd' {
				dropped = append(dropped, i)
			} else {
				want = append(want, i)
			}
		}
		data := recordtest.Build(t, record.BuilderOptions{Codec: record.CodecZstd}, large...)
		check := func(what string, batches []byte) (offsets []int) {
			for _, s := range recordtest.Read(t, batches) {
				offsets = append(offsets, int(s.Offset))
				if command := s.Value[0]; command != large[s.Offset].Value[0] || (command == 'e') != (s.Value[len(s.Value)-1] == '.') {
					t.Fatalf("%s: offset %d has another record", what, s.Offset)
				}
			}
			return offsets
		}
		r := rewriteInto(t, write, 1<<20, fakeTopics{}, Batch{Data: bytes.Clone(data)})
		if !slices.Equal(r.Dropped, dropped) || r.Written != len(want)+strings.Count(commandsOf(large), "F") {
			t.Fatalf("%s: dropped %v, %d written", commandsOf(large), r.Dropped, r.Written)
		}

		data.SetBaseOffset(0)
		from := int64(rng.IntN(len(large)))
		read := Read{Pipeline: view, Name: "seen", Source: "orders/0", Limit: 1}
		var got []int
		for next := from; next < int64(len(large)); {
			out, behind, err := read.Through(t.Context(), budget, nil, data, next)
			if err != nil || behind <= next {
				t.Fatalf("from %d to %d: %v", next, behind, err)
			}
			for _, offset := range check("view", out) {
				if int64(offset) >= next {
					got = append(got, offset)
				}
			}
			next = behind
		}
		if i, _ := slices.BinarySearch(want, int(from)); !slices.Equal(got, want[i:]) {
			t.Fatalf("%s from %d: the view shows %v, want %v", commandsOf(large), from, got, want[i:])
		}
	}
}

func commandsOf(records []record.Record) string {
	var s strings.Builder
	for _, r := range records {
		s.WriteByte(r.Value[0])
	}
	return s.String()
}

// TestSplitKeepsWhatCompressionAllows: records over the limit unless they are compressed go to their partitions in the
// codec that they came in, however well that is done, and a batch for one partition stays as it is.
func TestSplitKeepsWhatCompressionAllows(t *testing.T) {
	budget := record.NewBudget(admission.Default().Unpack)
	topic := topicOf("orders", 4)
	split := func(batches ...Batch) (stored []recordtest.Stored, sizes []int) {
		parts, err := NewPartitioner(topic, PartitionerOptions{}).Split(t.Context(), budget, batches)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range parts {
			for _, b := range p.Batches {
				sizes = append(sizes, len(b.Data))
				stored = append(stored, recordtest.Read(t, b.Data)...)
			}
		}
		return stored, sizes
	}
	var records []record.Record
	for i := range 8 {
		records = append(records, record.Record{Timestamp: 1, Key: fmt.Append(nil, i), Value: make([]byte, 2<<20)})
	}
	plain := recordtest.Numbered(20)
	for _, codec := range []record.Codec{record.CodecGzip, record.CodecSnappy, record.CodecLZ4, record.CodecZstd} {
		stored, sizes := split(Batch{Data: recordtest.Build(t, record.BuilderOptions{}, plain...)},
			Batch{Data: recordtest.Build(t, record.BuilderOptions{Codec: codec}, records...), First: 20})
		if len(stored) != 28 || slices.Max(sizes) > topic.MaxMessageBytes {
			t.Errorf("%v: %d records in batches of %v bytes", codec, len(stored), sizes)
		}
	}
	one := recordtest.Build(t, record.BuilderOptions{Codec: record.CodecZstd}, records[:1]...)
	parts, err := NewPartitioner(topic, PartitionerOptions{}).Split(t.Context(), budget, []Batch{{Data: one}})
	if err != nil || len(parts) != 1 || !bytes.Equal(parts[0].Batches[0].Data, one) {
		t.Errorf("a batch for one partition is built anew: %v", err)
	}
}

// TestFilteredBatchIsDivided: what is left of a batch becomes several ones, too, where it is over the limit, with the same
// records at the same offsets.
func TestFilteredBatchIsDivided(t *testing.T) {
	p := loadCommands(t, abi.PlaceWrite)
	const seed, most = 3, 2000
	rng := rand.New(rand.NewPCG(seed, seed))
	for range 50 {
		var records []record.Record
		var want []int64
		for i := range 1 + rng.IntN(30) {
			value := []byte{"kkd"[rng.IntN(3)]}
			for range 400 {
				value = append(value, byte(rng.Uint32()))
			}
			records = append(records, record.Record{OffsetDelta: int32(i), Timestamp: int64(i), Value: value})
			if value[0] == 'k' {
				want = append(want, int64(i))
			}
		}
		r := rewriteInto(t, p, most, fakeTopics{}, Batch{Data: recordtest.Build(t, record.BuilderOptions{}, records...)})
		for b, err := range record.All(r.Data) {
			if err != nil || len(b) > most && len(want) < len(records) || b.Validate(record.DefaultLimits()) != nil {
				t.Fatalf("a batch of %d bytes: %v, %v", len(b), err, b.Validate(record.DefaultLimits()))
			}
		}
		var got []int64
		for _, s := range recordtest.Read(t, r.Data) {
			if got = append(got, s.Offset); !bytes.Equal(s.Value, records[s.Offset].Value) {
				t.Fatalf("%s: offset %d has another record", commandsOf(records), s.Offset)
			}
		}
		if !slices.Equal(got, want) || r.Written != len(want) || len(r.Dropped) != len(records)-len(want) {
			t.Fatalf("%s: offsets %v, want %v; %d dropped", commandsOf(records), got, want, len(r.Dropped))
		}
	}
}

// TestReleasedMemoryIsNotTheRequests: what is given back is never what a request brought, whichever of its batches a
// pipeline left as they were.
func TestReleasedMemoryIsNotTheRequests(t *testing.T) {
	p := loadCommands(t, abi.PlaceWrite)
	for _, values := range []string{"k", "kd", "kk", "dk", "ke", "kdk", "d"} {
		var batches []Batch
		var came [][]byte
		for i, v := range strings.Split(values, "") {
			data := recordtest.Batch(t, v+strings.Repeat(".", 500))
			batches, came = append(batches, Batch{Data: data, First: i}), append(came, bytes.Clone(data))
		}
		r := rewriteInto(t, p, 1<<20, fakeTopics{}, batches...)
		if got := len(recordtest.Read(t, r.Data)); got != len(values)-strings.Count(values, "d") || got != r.Written {
			t.Errorf("%s: %d records, %d said to be written", values, got, r.Written)
		}
		r.Release()
		r.Release()
		another := rewriteInto(t, p, 1<<20, fakeTopics{}, Batch{Data: recordtest.Batch(t, "ee", "k")})
		for i := range batches {
			if !bytes.Equal(batches[i].Data, came[i]) {
				t.Errorf("%s: batch %d was written over", values, i)
			}
		}
		another.Release()
	}
}
