package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/admin"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/records"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
	"github.com/wasmill/wasmill/wasm/compile"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// openBroker opens a real broker in a temporary directory. It is closed when the test ends, after its server.
// All memory for requests must then be free.
func openBroker(t testing.TB, o broker.Options) *broker.Broker {
	t.Helper()
	o.DataDir = t.TempDir()
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Admission != nil {
		expectMemoryBack(t, o.Admission) // after the broker's end: its derivations write until then
	}
	if o.FS == nil { // a simulated file system has no compiled code
		o.Engine.Compile = compile.InProcess
	}
	b, err := broker.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return b
}

type routeTable = func(Options, *broker.Broker) []*wire.Route

// wrapper embeds a broker, and replaces some of its methods.
type wrapper interface {
	dataPath
	admin.Readiness
	admin.ModuleBroker
}

// routesThrough returns the route table in which produce, fetch, readiness and dry runs call w.
func routesThrough(w wrapper) routeTable {
	return func(o Options, b *broker.Broker) []*wire.Route {
		all := routes(o, b)
		for _, replacement := range append(recordRoutes(o, b, w, records.NewRenderer(record.NewBudget(o.Admission.Unpack))),
			&wire.Route{Method: get, Pattern: "/readyz", Handle: admin.Operations{Broker: w}.Ready},
			&wire.Route{Method: post, Pattern: "/v1/modules/{module}/dry-run", Handle: admin.Modules{Broker: w, Now: o.Now}.DryRun},
		) {
			at := slices.IndexFunc(all, func(r *wire.Route) bool { return r.Method == replacement.Method && r.Pattern == replacement.Pattern })
			all[at].Handle = replacement.Handle
		}
		return all
	}
}

// hookedBroker is a real broker whose produce and fetch calls can be delayed, failed or changed. A test sets the hooks
// while no request runs.
type hookedBroker struct {
	*broker.Broker

	onProduce func(ctx context.Context) error // before an append
	onResult  func(*broker.ProduceResult)     // after an append
	onWait    func()                          // before a fetch that may wait
	onFetched func(*broker.FetchedPartition)  // after a fetch
	notReady  error

	lent, released atomic.Int64 // fetch responses
}

func (b *hookedBroker) produce(ctx context.Context, write func() (*broker.ProduceResult, error)) (*broker.ProduceResult, error) {
	if b.onProduce != nil {
		if err := b.onProduce(ctx); err != nil {
			return nil, err
		}
	}
	result, err := write()
	if err == nil && b.onResult != nil {
		b.onResult(result)
	}
	return result, err
}

func (b *hookedBroker) ProduceBatches(ctx context.Context, topic string, partition int32, body []byte) (*broker.ProduceResult, error) {
	return b.produce(ctx, func() (*broker.ProduceResult, error) { return b.Broker.ProduceBatches(ctx, topic, partition, body) })
}

func (b *hookedBroker) ProduceRecords(ctx context.Context, topic string, recs []broker.InputRecord) (*broker.ProduceResult, error) {
	return b.produce(ctx, func() (*broker.ProduceResult, error) { return b.Broker.ProduceRecords(ctx, topic, recs) })
}

// Fetch returns copies of the batches and erases them on release, so that a use after the release shows.
func (b *hookedBroker) Fetch(ctx context.Context, req broker.FetchRequest) (*broker.FetchResponse, error) {
	if req.Wait > 0 && b.onWait != nil {
		b.onWait()
	}
	fetched, err := b.Broker.Fetch(ctx, req)
	if err != nil {
		return nil, err
	}
	parts := slices.Clone(fetched.Partitions)
	for i := range parts {
		parts[i].Batches = bytes.Clone(parts[i].Batches)
		if b.onFetched != nil {
			b.onFetched(&parts[i])
		}
	}
	b.lent.Add(1)
	resp := broker.NewFetchResponse(parts, func() {
		for i := range parts {
			clear(parts[i].Batches)
		}
		fetched.Release()
		b.released.Add(1)
	})
	resp.Held = fetched.Held
	return resp, nil
}

func (b *hookedBroker) Ready() error { return cmp.Or(b.notReady, b.Broker.Ready()) }

// end returns the high watermark of a partition of topic t.
func (ts *testServer) end(partition int32) int64 {
	ts.t.Helper()
	end, err := ts.broker.ResolveOffset(context.Background(), "t", partition, broker.OffsetSpec{At: broker.OffsetLatest})
	if err != nil {
		ts.t.Fatal(err)
	}
	return end
}

// appended returns the number of records that were written to topic t.
func (ts *testServer) appended() int64 { return ts.end(0) + ts.end(1) }

// stored returns the batches in a partition of topic t, without going through the server.
func (ts *testServer) stored(partition int32) (batches []record.Batch) {
	ts.t.Helper()
	resp, err := ts.broker.Broker.Fetch(context.Background(), broker.FetchRequest{
		Partitions: []broker.FetchPartition{{Topic: "t", Partition: partition, MaxBytes: 1 << 20}},
	})
	if err != nil {
		ts.t.Fatal(err)
	}
	defer resp.Release()
	for b, err := range record.All(resp.Partitions[0].Batches) {
		if err != nil {
			ts.t.Fatal(err)
		}
		batches = append(batches, bytes.Clone(b))
	}
	return batches
}

// trim deletes the records of t/0 before an offset.
func (ts *testServer) trim(before int64) {
	ts.t.Helper()
	ts.want(http.StatusOK, ts.delete(fmt.Sprint("/v1/topics/t/partitions/0/records?before=", before)))
}

// module returns a valid module that drops every record. Its bytes depend on tag.
func module(tag string) string { return string(wasmtest.With(wasmtest.Parts{Data: tag})) }
