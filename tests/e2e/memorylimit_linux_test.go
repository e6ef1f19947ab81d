//go:build !race

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

// heavyRequest is a request that needs many times its size in the broker.
type heavyRequest struct {
	name, method, path, media string
	body                      []byte
}

func heavyRequests(t *testing.T) []heavyRequest {
	var keyed []string
	for i := range 40_000 {
		keyed = append(keyed, fmt.Sprintf("%d=%0100d", i, i))
	}
	lines := func(line string, n int) []byte { return bytes.Repeat([]byte(line+"\n"), n) }
	const plain = "/v1/topics/plain/records"
	return []heavyRequest{
		{"tiny records", "POST", plain, typeNDJSON, lines(`{"value":1}`, 100_000)},
		{"headers", "POST", plain, typeNDJSON, lines(`{"headers":{`+strings.Repeat(`"a":1,`, 99)+`"b":1}}`, 2000)},
		{"large records", "POST", plain, typeNDJSON, lines(`{"value":"`+strings.Repeat("x", 100_000)+`"}`, 40)},
		{"split batches", "POST", plain, typeBatches, batch(t, record.BuilderOptions{Codec: record.CodecZstd}, keyed...)},
		{"pipeline", "POST", "/v1/topics/t/records", typeNDJSON, lines(`{"value":"to ann@example.org"}`, 20_000)},
		{"JSON fetch", "GET", plain, typeJSON, nil},
		{"stream", "GET", plain + "?limit=3000", typeNDJSON, nil},
		{"module fetch", "GET", "/v1/topics/t/records?module=pii", typeJSON, nil},
	}
}

// send reports whether the request was served. Anything else must be a retriable error.
func (r heavyRequest) send(t *testing.T, b *harness.Broker) bool {
	req, _ := http.NewRequestWithContext(t.Context(), r.method, b.URL+r.path, bytes.NewReader(r.body))
	req.Header.Set(map[string]string{"GET": "Accept", "POST": "Content-Type"}[r.method], r.media)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Logf("%s: %v", r.name, err) // a refused upload is drained for one second only
		return false
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		_, err = io.Copy(io.Discard, resp.Body)
		return err == nil
	}
	if body, err := io.ReadAll(resp.Body); err == nil && !bytes.Contains(body, []byte(`"retriable":true`)) {
		t.Errorf("%s: status %d: %.300s", r.name, resp.StatusCode, body)
	}
	return false
}

func TestMemoryLimitHoldsUnderOverload(t *testing.T) {
	if testing.Short() {
		t.Skip("overloads a broker")
	}
	const limit, compiler, clientsPerKind, attempts = 512 << 20, 128 << 20, 40, 2
	b := harness.Start(t, harness.Options{Data: maskedTopic(t).Data, Args: []string{"--memory-limit=512MiB"}})
	topic(t, b.Client(t), "plain", 4)
	requests := heavyRequests(t)
	expectServedAlone := func() {
		for _, r := range requests {
			if !r.send(t, b) {
				t.Fatalf("%s: refused by an idle broker", r.name)
			}
		}
	}
	expectServedAlone()
	var clients sync.WaitGroup
	var mu sync.Mutex
	counts := map[bool]map[string]int{true: {}, false: {}}
	for i := range clientsPerKind * len(requests) {
		clients.Go(func() {
			r, pace := requests[i%len(requests)], time.Tick(time.Second) // as Retry-After asks
			for range attempts {
				<-pace
				served := r.send(t, b)
				mu.Lock()
				counts[served][r.name]++
				mu.Unlock()
			}
		})
	}
	clients.Wait()
	expectServedAlone()
	_, peak := b.Memory(t)
	t.Logf("peak RSS %d MiB; served %v; refused %v", peak>>20, counts[true], counts[false])
	if peak > limit-compiler || len(counts[true]) == 0 || len(counts[false]) == 0 {
		t.Error("want room left for the compiler, and both served and refused requests")
	}
}
