package derive

import (
	"bytes"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// put writes a batch as its producer sent it.
func (p *fakePartition) put(t testing.TB, b record.Batch) {
	t.Helper()
	if _, err := p.Append(t.Context(), partition.Append{Data: b}); err != nil {
		t.Fatal(err)
	}
}

// progressOf waits until a derivation of one partition has come to a source offset.
func progressOf(t testing.TB, m *Manager, next int64) Progress {
	t.Helper()
	for t.Context().Err() == nil {
		if p, _ := m.Progress(7); len(p) == 1 && p[0].NextOffset == next {
			return p[0]
		}
		runtime.Gosched()
	}
	return Progress{}
}

// TestCompressedRecordsAreDerived: records over the limits of their destinations unless they are compressed arrive, in
// the codec that they came in. Their batch is derived in several segments, also when the derivation ends in between.
func TestCompressedRecordsAreDerived(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "other": 1})
	m, _ := manage(t, c)
	source, derived := c.at("source", 0), c.at("derived", 0)
	const large = 14
	var records []record.Record
	for i := range large {
		command := "k"
		if i%5 == 1 {
			command = "x"
		}
		records = append(records, record.Record{Timestamp: 1, Value: append([]byte(command), bytes.Repeat([]byte{byte('a' + i)}, 2<<20)...)})
	}
	source.put(t, recordtest.Build(t, record.BuilderOptions{Codec: record.CodecGzip}, records...))
	source.put(t, recordtest.Batch(t, "keep"))
	spec := c.spec(1, metadata.StartEarliest, commands)
	for next := int64(0); next < large+1; {
		m.Reconcile(t.Context(), []Spec{spec})
		for before := next; next <= before; {
			if p, _ := m.Progress(7); len(p) == 1 {
				next = p[0].NextOffset
			}
		}
		m.Reconcile(t.Context(), nil)
		next, _ = source.savedPosition(origin)
	}
	var got []string
	for _, v := range slices.Concat(derived.values(t), c.at("other", 0).values(t)) {
		got = append(got, v[:2])
	}
	wantValues(t, "derived", got, "ka", "kc", "kd", "ke", "kf", "kh", "ki", "kj", "kk", "km", "kn", "ke", "xb", "xg", "xl")
	for _, b := range derived.batches {
		if large := recordtest.Read(t, b)[0].Value; len(large) > 4 && b.Codec() != record.CodecGzip {
			t.Errorf("a batch in codec %v", b.Codec())
		}
	}
}

// TestRecordsThatCannotBeStored: what is too large for its destination is the failure of the stage on that record, which
// is counted and told; the others are derived.
func TestRecordsThatCannotBeStored(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "other": 1})
	c.limit("derived", 2000)
	m, _ := manage(t, c)
	source, derived := c.at("source", 0), c.at("derived", 0)
	source.put(t, recordtest.Batch(t, "k1", "k"+strings.Repeat(".", 3000), "G", "k2"))
	spec := c.spec(1, metadata.StartEarliest, commands)
	m.Reconcile(t.Context(), []Spec{spec})
	p := progressOf(t, m, 4)
	wantValues(t, "derived", derived.values(t), "k1", "k2")
	if f := m.Pipeline(7).Failures(); len(f) != 1 || f[0].Records != 2 || !strings.Contains(f[0].Reason, "max.message.bytes is 2000") || p.Err != "" {
		t.Errorf("%+v, %+v", p, f)
	}
	m.Reconcile(t.Context(), nil)
}

// TestHopsAreCounted: a record that a module routes to where a derivation reads knows how often that has happened, on every
// way that it takes from there, and is stopped after maxHops, which the derivation says.
func TestHopsAreCounted(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "other": 1, "followed": 1})
	m, _ := manage(t, c)
	hops := func(n string) []record.RecordHeader {
		return []record.RecordHeader{{Key: []byte(headerHops), Value: []byte(n)}}
	}
	source := c.at("source", 0)
	source.produce(t,
		record.Record{Value: []byte("xfollowed")}, record.Record{Value: []byte("xfollowed"), Headers: hops("15")},
		record.Record{Value: []byte("xfollowed"), Headers: hops("16")}, record.Record{Value: []byte("xfollowed"), Headers: hops("no number")},
		record.Record{Value: []byte("xother")}, record.Record{Value: []byte("xother"), Headers: hops("16")},
		record.Record{Value: []byte("keep")}, record.Record{Value: []byte("keep"), Headers: hops("16")},
	)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, router)})
	p := progressOf(t, m, 8)
	for name, want := range map[string]string{"followed": "1 16 1", "other": "- 16", "derived": "- 16"} {
		var got []string
		for _, b := range c.at(name, 0).batches {
			for _, r := range recordtest.Read(t, b) {
				if len(r.Headers) == 0 {
					got = append(got, "-")
				}
				for _, h := range r.Headers {
					got = append(got, string(h.Value))
				}
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s has records with %q hops, want %q", name, got, want)
		}
	}
	if f := m.Pipeline(7).Failures(); len(f) != 1 || f[0].Records != 1 || !strings.Contains(f[0].Reason, "goes round") || p.Err != "" {
		t.Errorf("%+v, %+v", p, f)
	}
	m.Reconcile(t.Context(), nil)
}
