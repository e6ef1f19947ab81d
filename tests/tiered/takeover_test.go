package tiered

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

// No maintenance run follows the take-over, so none can clear the earlier errors.
func TestStatusFollowsATakeOverAtOnce(t *testing.T) {
	slow(t)
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(endpoint.Close)
	store, allow := harness.NewStore(t), []string{"--allow-outbound", endpoint.Listener.Addr().String()}
	data := stoppedOriginal(t, store)
	original := start(t, store, harness.Options{Data: data, Args: allow})
	wasmill(t, nil, "sink", "create", "out", "--topic", topic, "--url", endpoint.URL, "--start-from", "latest", "--server", original.URL)
	original.Stop(t)

	options := harness.Options{Data: copyOf(t, data), Args: append(allow, "--maintain-every", "1h")}
	moved := connect(t, harness.Start(t, store.Configure(options)))
	moved.write(perMiB, 2*perMiB)
	moved.awaitTierError("take-over")
	moved.awaitStatus(`"what": "sink"`)
	moved.takeOver()
	if r := harness.Run(t, nil, "status", "--server", moved.URL); r.Code != 0 || strings.Contains(r.Stdout, "take-over") {
		t.Errorf("status exits with %d and prints %s%s", r.Code, r.Stdout, r.Stderr)
	}
	// Only the upload follows at once. Local records are dropped by maintenance runs.
	moved.await("uploads its new records", func(p api.PartitionState) bool {
		return p.Tier.RemoteEndOffset > perMiB && p.Tier.Error == ""
	})
}
