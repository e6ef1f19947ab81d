package e2e

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// Requests hold memory while they wait for a module. However many wait for one that does not come to an end, there is room for
// all others, with modules and without.
func TestLoopingModulesLeaveRoom(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	large := strings.Repeat("0", 1<<20-100)
	module := wasmtest.With(wasmtest.Parts{
		Memory: [2]int{40, 0}, Imports: [][4]string{{"wasmill_v1", "log", i32 + i32 + i32, ""}},
		Process: func(c *wasmtest.Code) { c.I32(1).I32(0).I32(1).Call(0).Forever().Unreachable() },
	})
	endless := []client.Stage{{Module: "endless", Limits: client.StageLimits{FuelPerRecord: abi.MostFuel}}}
	for name, request := range map[string]struct {
		method, path string
		body         []byte
	}{
		"bodies":           {"POST", "/v1/topics/stuck/records?partition=0", bytes.Repeat(batch(t, record.BuilderOptions{}, large), 30)},
		"unpacked batches": {"POST", "/v1/topics/stuck/records?partition=0", batch(t, record.BuilderOptions{Codec: record.CodecZstd}, slices.Repeat([]string{large}, 7)...)},
		"answers":          {"GET", "/v1/topics/looking/partitions/0/records?max_bytes=4000000", nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := harness.Start(t, harness.Options{Args: []string{"--max-in-flight-bytes", "134217728"}})
			w := newWitness(t, b)
			c := b.Client(t)
			must(c.PutModule(deadline(t), "endless", module))(t)
			topic(t, c, "stuck", 1)
			must(c.SetPipeline(deadline(t), "stuck", endless))(t)
			topic(t, c, "source", 1)
			produce(t, c, "source", 0, "x")
			must(c.PutView(deadline(t), "looking", "source", endless))(t)

			var stuck sync.WaitGroup
			ctx, cancel := context.WithCancel(t.Context())
			defer stuck.Wait()
			defer cancel()
			for range 16 {
				stuck.Go(func() {
					req, err := http.NewRequestWithContext(ctx, request.method, b.URL+request.path, bytes.NewReader(request.body))
					if err != nil {
						t.Error(err)
						return
					}
					req.Header.Set("Content-Type", typeBatches)
					if resp, err := http.DefaultClient.Do(req); err == nil { // it is refused, or this test ends
						resp.Body.Close()
					}
				})
			}
			awaitLines(t, c, "endless", 1)
			for range 5 {
				w.check(t, b)
				for partition := range int32(2) {
					packed := batch(t, record.BuilderOptions{Codec: record.CodecZstd}, strings.Repeat("more ", 1000))
					must(c.ProduceBatches(deadline(t), witnessTopic, partition, packed))(t)
					w.bytes[partition] = raw(t, c, witnessTopic, partition)
				}
			}
		})
	}
}
