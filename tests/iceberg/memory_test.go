//go:build unix

package iceberg

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/wasmill/wasmill/tests/harness"
)

// testSharedMemory has more sinks than fit into the memory at once. While their uploads fail, one more sink must
// get its turn.
func testSharedMemory(f *fixture) {
	const sinks, records = 6, 4
	p := f.proxyStore()
	f.start(harness.Options{Args: []string{"--memory-limit=256MiB"}})
	for i := range sinks {
		spec, d := f.spec, *f.spec.Iceberg
		d.Table, spec.Iceberg = fmt.Sprint(f.namespace, ".down", i), &d
		must(f.sinks().Put(deadline(f.t), fmt.Sprint("down-", i), spec))(f.t)
	}
	var refused atomic.Int64
	p.intercept(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "/down") {
			p.forward.ServeHTTP(w, r)
			return
		}
		refused.Add(1)
		w.WriteHeader(http.StatusForbidden)
	})
	var values []string
	for range records {
		var value strings.Builder
		for value.Len() < 700_000 {
			value.WriteString(rand.Text())
		}
		values = append(values, value.String())
		f.write(value.String())
	}
	harness.Eventually(f.t, patience, func(context.Context) error {
		_, metrics := send(f.t, http.MethodGet, f.broker.URL+"/metrics", nil)
		_, held, counted := strings.Cut(string(metrics), `wasmill_memory_in_use_bytes{budget="sinks"} `)
		return unless(refused.Load() >= sinks && counted && held[0] != '0', "the failing sinks hold no counted memory")
	})
	f.put()
	f.awaitEnd(records)
	f.expectRaw(values...)
	p.repair()
	for i := range sinks {
		harness.Eventually(f.t, patience, func(context.Context) error {
			s := must(f.sinks().Describe(f.t.Context(), fmt.Sprint("down-", i)))(f.t)
			return unless(s.Status.Delivered == records, "sink %d is %s (%s): %+v", i, s.State, s.LastError, s.Status)
		})
	}
}
