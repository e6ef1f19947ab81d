package fetch_test

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// TestPanicWhileReading: what is held for an answer is given back when reading ends in a panic, which the server
// catches.
func TestPanicWhileReading(t *testing.T) {
	memory := admission.Default()
	b := brokertest.Start(t, broker.Options{Admission: memory})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Put(t, b, "orders", 0, "a")
	req := broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders"}, {Topic: "orders"}}}
	sources := b.Parts.Reader.OpenSources(t.Context(), &req)
	defer fetch.CloseSources(sources)
	sources[1].DropReplica()
	func() {
		defer func() {
			if recover() == nil {
				t.Error("a source without a partition is read")
			}
		}()
		resp, _, _, err := b.Parts.Reader.Read(t.Context(), req, sources, 0)
		t.Errorf("%+v, %v", resp, err)
	}()
	for _, u := range memory.Usage() {
		if u.InUse != 0 {
			t.Errorf("%d bytes of %s are held", u.InUse, u.Budget)
		}
	}
}

// TestViewUpToWhatCannotBeRead: what a view shows before a batch that cannot be read is answered, and the next fetch,
// from where the answer ends, says what is wrong. No reader passes over records that it has not got.
func TestViewUpToWhatCannotBeRead(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: brokertest.PushCommands(t, b)}, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Put(t, b, "orders", 0, "ka", "d")
	brokertest.Put(t, b, "orders", 0, "kb")
	orders, err := catalog.ReplicaToRead(b.Parts.Catalog.Table().Topics.Get("orders").Now(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	unreadable := recordtest.Batch(t, "kc")
	unreadable[len(unreadable)-1]++ // its checksum is wrong, and the log's is right
	if _, err := orders.Append(t.Context(), partition.Append{Data: unreadable}); err != nil {
		t.Fatal(err)
	}
	fetch := func(offset int64) (values []string, next int64, err error) {
		t.Helper()
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "seen", Offset: offset}}})
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Release()
		p := resp.Partitions[0]
		if p.Err != nil {
			err = p.Err
		}
		return recordtest.ValuesOf(t, p.Batches), p.NextOffset, err
	}
	if values, next, err := fetch(0); err != nil || next != 3 || !slices.Equal(values, []string{"ka", "kb"}) {
		t.Errorf("from 0: %q, next %d, %v", values, next, err)
	}
	values, next, err := fetch(3)
	brokertest.WantCode(t, "from the unreadable batch", err, errcode.CorruptMessage)
	if next != 3 || len(values) > 0 {
		t.Errorf("from 3: %q, next %d", values, next)
	}
}
