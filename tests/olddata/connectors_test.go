package olddata

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// checkConnectors continues what make/connectors.go stored. The link's source is gone.
func checkConnectors(t *testing.T, data string, version int) {
	delivered := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		delivered <- string(body)
	}))
	defer receiver.Close()
	b := harness.Start(t, harness.Options{Data: data, Args: []string{"--auth", "--allow-outbound", "127.0.0.1"}, Env: Env(version)})
	defer b.Stop(t)
	c, ctx := b.ClientWith(t, client.Options{Token: AdminToken}), deadline(t)
	sinks := client.Connectors[api.SinkSpec, api.SinkStatus]{Client: c, Kind: api.KindSink}
	for _, name := range []string{"early", "late"} {
		hook, err := http.NewRequestWithContext(ctx, http.MethodPost, b.URL+api.WebhookPath+name, strings.NewReader("posted"))
		succeed(t, err)
		hook.Header.Set("Authorization", "Bearer "+WebhookToken)
		resp, err := http.DefaultClient.Do(hook)
		succeed(t, err)
		succeed(t, resp.Body.Close())
		expectValues(t, c, name+"-hooks", "delivered", "pending", "posted")

		sink, err := sinks.Describe(ctx, name)
		if succeed(t, err); sink.State != api.ConnectorPaused || sink.Creator != "User:admin" {
			t.Errorf("sink %s is %+v", name, sink.ConnectorInfo)
		}
		sink.Spec.HTTP.URL, sink.Spec.Order = receiver.URL, api.SinkOrderPartition
		_, err = sinks.Put(ctx, name, *sink.Spec)
		succeed(t, err)
		_, err = sinks.Resume(ctx, name)
		succeed(t, err)
		for _, want := range []string{"pending", "posted"} {
			select {
			case got := <-delivered:
				if got != want {
					t.Errorf("sink %s delivered %q, want %q", name, got, want)
				}
			case <-ctx.Done():
				t.Fatalf("sink %s did not deliver %q", name, want)
			}
		}
		checkLinkedTopic(t, b, c, name)
		if version >= 13 {
			checkIcebergSink(t, c, name)
		}
		if version >= 18 {
			checkSkipAndRules(t, c, name+"-rules")
		}
		if version >= 19 {
			checkSignedSource(t, c, name+"-signed")
			checkServiceSinks(t, c, name)
			checkPromotion(t, c, name)
		}
	}
}

// checkSkipAndRules resumes a sink that would halt without its stored skip and its accepted status.
func checkSkipAndRules(t *testing.T, c *client.Client, name string) {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusConflict
		if r.Header.Get("Wasmill-Offset") == "1" {
			status = http.StatusBadRequest
		}
		w.WriteHeader(status)
	}))
	defer receiver.Close()
	ctx, sinks := deadline(t), c.Sinks()
	sink, err := sinks.Describe(ctx, name)
	succeed(t, err)
	sink.Spec.HTTP.URL = receiver.URL
	_, err = sinks.Put(ctx, name, *sink.Spec)
	succeed(t, err)
	_, err = sinks.Resume(ctx, name)
	succeed(t, err)
	harness.Eventually(t, harness.Patience, func(ctx context.Context) error {
		sink, err := sinks.Describe(ctx, name)
		if err == nil && sink.Status.SinkCounts != (api.SinkCounts{Delivered: 2, Skipped: 1}) {
			err = fmt.Errorf("the status is %+v", *sink.Status)
		}
		return err
	})
}

// checkIcebergSink resumes a sink with another catalog, and waits for its first request.
func checkIcebergSink(t *testing.T, c *client.Client, name string) {
	ctx, sinks := deadline(t), c.Sinks()
	sink, err := sinks.Describe(ctx, name+"-lake")
	succeed(t, err)
	to := sink.Spec.Iceberg
	if sink.State != api.ConnectorPaused || to.Table != "shop."+name || to.PartitionBy != "hour" || to.CommitIntervalMS != 60_000 {
		t.Errorf("sink %s is %+v with %+v", sink.Name, sink.ConnectorInfo, to)
	}
	tokens := make(chan string, 1)
	catalog := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case tokens <- r.Header.Get("Authorization"):
		default:
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer catalog.Close()
	to.Catalog = catalog.URL
	_, err = sinks.Put(ctx, sink.Name, *sink.Spec)
	succeed(t, err)
	_, err = sinks.Resume(ctx, sink.Name)
	succeed(t, err)
	select {
	case got := <-tokens:
		if got != "Bearer "+WebhookToken {
			t.Errorf("sink %s sent the authorization %q", sink.Name, got)
		}
	case <-ctx.Done():
		t.Fatalf("sink %s did not contact its catalog", sink.Name)
	}
	succeed(t, sinks.Delete(ctx, sink.Name))
}

func checkLinkedTopic(t *testing.T, b *harness.Broker, c *client.Client, link string) {
	topic := link + "-linked"
	write := func() (*client.ProduceResult, error) {
		return c.ProduceRecords(deadline(t), topic, []client.JSONRecord{client.NewJSONRecord(nil, []byte("local"))})
	}
	if _, err := write(); !client.IsCode(err, errcode.TopicReadOnly) {
		t.Errorf("a write to %s: %v", topic, err)
	}
	if r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL, "WASMILL_TOKEN=" + AdminToken}, "link", "promote", link, "--force"); r.Code != 0 {
		t.Fatalf("promote %s: %s", link, r.Stderr)
	}
	res, err := write()
	if succeed(t, err); res.Partitions[0].BaseOffset != 3 {
		t.Errorf("after the promotion, a write to %s returned %+v", topic, res)
	}
	expectValues(t, c, topic, "copied 1", "copied 2", "local")
}
