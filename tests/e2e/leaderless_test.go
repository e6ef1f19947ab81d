package e2e

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// TestNoEndWithoutALeader: the last replica of a partition serves its records, but no way of reading reports the end.
func TestNoEndWithoutALeader(t *testing.T) {
	skipSlowRecovery(t)
	s := startSite(t, "")
	c, survivor := s.client(0), s.brokers[0]
	topic(t, c, "orders", 2)
	s.settle()
	s.brokers[2].Stop(t)
	produce(t, c, "orders", 0, "a", "b")
	s.brokers[1].Stop(t) // after it has told the survivor what is committed
	const records = "/v1/topics/orders/partitions/0/records"
	replicatest.Await(t, "the survivor responds without a leader", func() bool {
		return call(t, survivor, http.MethodGet, records, nil).Header.Get("Wasmill-Provisional") == "true"
	})

	t.Run("Go consumer", func(t *testing.T) {
		t.Parallel()
		ctx, cancel := context.WithCancel(deadline(t))
		defer cancel()
		var got []string
		k := must(client.NewConsumer(ctx, c, client.ConsumerOptions{
			Topic: "orders", Partitions: []int32{0}, End: client.Latest, OnRetry: func(error) { cancel() },
		}))(t)
		var err error
		for err == nil {
			_, err = k.Poll(ctx, func(r *client.ConsumedRecord) error { got = append(got, string(r.Value)); return nil })
		}
		if !slices.Equal(got, []string{"a", "b"}) || !client.IsCode(err, errcode.NotLeaderOrFollower) {
			t.Errorf("read %q, then %v", got, err)
		}
	})
	t.Run("JSON", func(t *testing.T) { // as the Python and TypeScript clients read
		t.Parallel()
		first := call(t, survivor, http.MethodGet, "/v1/topics/orders/records?offset=0:0,1:0", nil)
		if body := string(first.Body); !strings.Contains(body, `"b"`) || !strings.Contains(body, `"provisional":true`) {
			t.Errorf("the first response is %s", body)
		}
		if next := call(t, survivor, http.MethodGet, "/v1/topics/orders/records?offset=0:2,1:0", nil); next.Status != 503 {
			t.Errorf("the next response is %d: %s", next.Status, next.Body)
		}
	})
	t.Run("stream", func(t *testing.T) {
		t.Parallel()
		req := must(http.NewRequestWithContext(deadline(t), http.MethodGet, survivor.URL+records, nil))(t)
		req.Header.Set("Accept", "application/x-ndjson")
		resp := must(http.DefaultClient.Do(req))(t)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if !strings.Contains(string(body), `"b"`) || err == nil && resp.Header.Get("Wasmill-Provisional") != "true" {
			t.Errorf("the stream is %s, with the error %v", body, err)
		}
	})
}
