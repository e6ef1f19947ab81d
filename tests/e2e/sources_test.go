package e2e

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const hookSecret, nextHookSecret = "whsec_Y3VycmVudCBzZWNyZXQ=", "whsec_bmV4dCBzZWNyZXQ="

// putSource creates a source with hookSecret for the topic events.
func putSource(t *testing.T, c *client.Client, name string, spec api.SourceSpec) {
	t.Helper()
	must(client.NewSecurity(c).PutSecret(deadline(t), "hook", hookSecret))(t)
	spec.Topic, spec.Secrets = "events", append(spec.Secrets, "hook")
	must(c.Sources().Put(deadline(t), name, spec))(t)
}

func standardHeaders(t *testing.T, secret, id string, at time.Time, body string) []string {
	signature := must(must(standardwebhooks.NewWebhook(secret))(t).Sign(id, at, []byte(body)))(t)
	return []string{"Webhook-Id", id, "Webhook-Timestamp", fmt.Sprint(at.Unix()), "Webhook-Signature", signature}
}

// hook sends a webhook to the source named in, signed with hookSecret.
func hook(t *testing.T, b *harness.Broker, id, body string, headers ...string) answer {
	t.Helper()
	return call(t, b, "POST", api.WebhookPath+"in", []byte(body), append(standardHeaders(t, hookSecret, id, time.Now(), body), headers...)...)
}

func wantResult(t *testing.T, a answer, want api.WebhookResult) {
	t.Helper()
	var receipt api.WebhookReceipt
	if err := json.Unmarshal(a.Body, &receipt); err != nil || a.Status != http.StatusOK || receipt.Result != want {
		t.Fatalf("got %d %s, want %s", a.Status, a.Body, want)
	}
}

func hexMAC(secret, text string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func TestSourceSchemesBehindAProxy(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "events", 1)
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(b.URL))(t))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Host, r.ContentLength = "hooks.example.com", -1 // a public name that the broker does not know, and a chunked body
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	front := &harness.Broker{URL: server.URL}
	refusal{code: errcode.OriginNotAllowed}.expect(t, call(t, front, "GET", "/v1/topics", nil))

	var github struct{ Secret, URL string }
	output := cliOutput(t, b, "source", "create", "github", "--topic", "events", "--scheme", "github", "--key-field", "repository.id", "--json")
	if err := json.Unmarshal([]byte(output), &github); err != nil || github.URL != b.URL+api.WebhookPath+"github" {
		t.Fatalf("source create printed %s", output)
	}
	cliOutput(t, b, "source", "create", "github", "--topic", "events", "--scheme", "github", "--key-field", "repository.name") // keeps the secret
	putSource(t, c, "in", api.SourceSpec{KeyHeader: "X-Shop", Headers: []string{"X-Trace"}})
	putSource(t, c, "stripe", api.SourceSpec{Scheme: api.SchemeStripe})
	putSource(t, c, "token", api.SourceSpec{Scheme: api.SchemeToken})

	const push = `{"repository": {"id": 1, "name": "mill"}}`
	binary, now := strings.Repeat("\x00\xff", 5000), fmt.Sprint(time.Now().Unix())
	for attempt, want := range []api.WebhookResult{api.WebhookStored, api.WebhookDuplicate} {
		// Senders change headers and even the body between attempts.
		event := fmt.Sprintf(`{"id":"1","pending_webhooks":%d}`, attempt)
		wantResult(t, hook(t, front, "1", binary, "Content-Type", typeBatches, "X-Shop", "s", "X-Trace", fmt.Sprint(attempt), "Cookie", "c"), want)
		wantResult(t, call(t, front, "POST", api.WebhookPath+"github?any=1", []byte(push), "Content-Type", typeJSON,
			"X-GitHub-Delivery", "1", "X-GitHub-Event", "push", "X-Hub-Signature-256", "sha256="+hexMAC(github.Secret, push)), want)
		wantResult(t, call(t, front, "POST", api.WebhookPath+"stripe", []byte(event), "Stripe-Signature", "t="+now+",v1="+hexMAC(hookSecret, now+"."+event)), want)
		wantResult(t, call(t, front, "POST", api.WebhookPath+"token", nil, "Authorization", "Bearer "+hookSecret, "Idempotency-Key", "1"), want)
	}
	for range 2 { // without an id
		wantResult(t, call(t, front, "POST", api.WebhookPath+"token?token="+url.QueryEscape(hookSecret), []byte("a=1")), api.WebhookStored)
	}
	var got []string
	for _, r := range rows(t, c, "events", 0) {
		got = append(got, fmt.Sprintf("%s|%s|%s", r.Key, strings.Replace(r.Value, binary, "binary", 1), r.Headers))
	}
	if want := []string{
		"s|binary|[{content-type " + typeBatches + "} {webhook-id 1} {x-trace 0}]",
		"mill|" + push + "|[{content-type application/json} {x-github-delivery 1} {x-github-event push}]",
		`|{"id":"1","pending_webhooks":0}|[]`, "||[]", "|a=1|[]", "|a=1|[]",
	}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
	wantText(t, cliOutput(t, b, "source", "get", "token"), "3 stored, 1 duplicate")
	wantText(t, string(call(t, b, "GET", "/metrics", nil).Body), `wasmill_source_requests_total{outcome="stored",source="token"} 3`)

	wantText(t, cliFailure(t, b, "source", "create", "other", "--topic", "missing"), "missing")
	cliOutput(t, b, "source", "create", "other", "--topic", "events") // the failure left no secret behind
}

func TestSourcePipelineAndSchema(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, ctx := b.Client(t), deadline(t)
	topic(t, c, "events", 1)
	topic(t, c, wasmtest.CommandTopic, 1)
	putSource(t, c, "in", api.SourceSpec{MaxBodyBytes: 2 << 20})
	putSource(t, c, "token", api.SourceSpec{Scheme: api.SchemeToken})
	setCommands(t, c)
	for _, want := range []api.WebhookResult{api.WebhookStored, api.WebhookDuplicate} {
		wantResult(t, hook(t, b, "kept", "k"), want)
		wantResult(t, hook(t, b, "routed", "x"), want)
		refusal{code: errcode.InvalidRecord, says: []string{"pipeline rejected"}}.expect(t, hook(t, b, "rejected", "r"))
	}
	wantResult(t, hook(t, b, "dropped", "d"), api.WebhookFiltered)
	refusal{code: errcode.InvalidRecord}.expect(t, call(t, b, "POST", api.WebhookPath+"token", []byte("r"), "Authorization", "Bearer "+hookSecret))
	cliOutput(t, b, "pipeline", "delete", "events")
	wantResult(t, hook(t, b, "rejected", "r"), api.WebhookStored) // a rejection does not use up the id

	refusal{code: errcode.MessageTooLarge}.expect(t, hook(t, b, "large", strings.Repeat("x", 3<<19)))
	must(registryOf(t, b).CreateSchema(ctx, "events-value", userSchema("")))(t)
	cliOutput(t, b, "topic", "alter", "events", "--config", "value.schema.subject=events-value")
	refusal{code: errcode.InvalidRecord}.expect(t, hook(t, b, "untyped", "{}"))
	wantStored(t, c, "events", "k", "r")
	wantStored(t, c, wasmtest.CommandTopic, "x")
	s := must(c.Sources().Describe(ctx, "in"))(t)
	if n := s.Status; s.State != api.ConnectorRunning || n.Stored != 3 || n.Duplicates != 2 || n.Filtered != 1 || n.Rejected != 4 {
		t.Errorf("%s: %+v", s.State, n)
	}
}

// setCommands gives the topic events a pipeline that drops d, rejects r and routes x.
func setCommands(t *testing.T, c *client.Client) {
	must(c.PutModule(deadline(t), "commands", wasmtest.Commands(0)))(t)
	must(c.SetPipeline(deadline(t), "events", []client.Stage{{Module: "commands"}}))(t)
}

func TestSourceRefusalsAndRotation(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, ctx := b.Client(t), deadline(t)
	sources, security := c.Sources(), client.NewSecurity(c)
	topic(t, c, "events", 1)
	putSource(t, c, "in", api.SourceSpec{MaxBodyBytes: 100})
	signed := func(secret string, at time.Time) answer {
		return hook(t, b, "", "x", standardHeaders(t, secret, secret, at, "x")...)
	}
	logged := len(b.Log())
	for r, a := range map[*refusal]answer{
		{code: errcode.InvalidSignature, says: []string{"not signed"}}:     call(t, b, "POST", api.WebhookPath+"in", []byte("x")),
		{code: errcode.InvalidSignature, says: []string{"does not match"}}: signed(nextHookSecret, time.Now()),
		{code: errcode.InvalidSignature, says: []string{"clock"}}:          signed(hookSecret, time.Now().Add(-time.Hour)),
		{code: errcode.RecordListTooLarge, says: []string{"100 bytes"}}:    hook(t, b, "1", strings.Repeat("x", 1<<20)),
		{code: errcode.UnsupportedMediaType}:                               hook(t, b, "1", "x", "Content-Encoding", "gzip"),
		{code: errcode.NotFound}:                                           call(t, b, "POST", api.WebhookPath+"other", nil),
	} {
		if r.expect(t, a); bytes.Contains(a.Body, []byte("events")) {
			t.Errorf("the response names the topic: %s", a.Body)
		}
	}
	if s := must(sources.Describe(ctx, "in"))(t); s.State != api.ConnectorRunning || s.Status.Unverified != 5 || s.Status.LastRefusal == "" {
		t.Errorf("%s: %+v", s.State, s.Status)
	}
	if log := b.Log()[logged:]; strings.Contains(log, "WARN") || strings.Contains(log, "ERROR") {
		t.Errorf("refusals were logged: %s", log)
	}

	must(sources.Pause(ctx, "in"))(t)
	refusal{code: errcode.ConnectorStopped, status: 503, says: []string{"paused"}}.expect(t, signed(hookSecret, time.Now()))
	refusal{code: errcode.InvalidSignature}.expect(t, signed(nextHookSecret, time.Now()))
	must(sources.Resume(ctx, "in"))(t)
	wantStored(t, c, "events")

	must(security.PutSecret(ctx, "next", nextHookSecret))(t)
	putSource(t, c, "in", api.SourceSpec{Secrets: []string{"next"}})
	wantResult(t, signed(hookSecret, time.Now()), api.WebhookStored)
	wantResult(t, signed(nextHookSecret, time.Now()), api.WebhookStored)
	must(security.PutSecret(ctx, "hook", nextHookSecret))(t)
	refusal{code: errcode.InvalidSignature}.expect(t, signed(hookSecret, time.Now()))
	wantResult(t, signed(nextHookSecret, time.Now()), api.WebhookDuplicate)

	must(security.PutSecret(ctx, "hook", "whsec_"))(t)
	refusal{code: errcode.ConnectorStopped}.expect(t, signed(nextHookSecret, time.Now()))
	replicatest.Await(t, "the source reports its secret", func() bool {
		s := must(sources.Describe(ctx, "in"))(t)
		return s.State == api.ConnectorFailing && strings.Contains(s.LastError, `"hook" is empty`)
	})

	// The ids of a new source, which may have another sender, are not those of a deleted one.
	cliOutput(t, b, "source", "delete", "in")
	putSource(t, c, "in", api.SourceSpec{})
	wantResult(t, signed(hookSecret, time.Now()), api.WebhookStored)
}

// A proxy may expose only the webhooks of a broker without authentication.
func TestRefusedWebhooksAbortNoTransaction(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "events", 1)
	var open struct{ Transaction string }
	if err := json.Unmarshal(call(t, b, "POST", "/v1/transactions/shop/init", []byte("{}"), "Content-Type", typeJSON).Body, &open); err != nil {
		t.Fatal(err)
	}
	call(t, b, "POST", "/v1/topics/events/records?transaction="+open.Transaction, []byte("a"), "Content-Type", "text/plain")
	refusal{code: errcode.NotFound}.expect(t, call(t, b, "POST", api.WebhookPath+"in?transaction="+open.Transaction, nil))
	call(t, b, "POST", "/v1/transactions/shop/commit", fmt.Appendf(nil, `{"transaction":%q}`, open.Transaction), "Content-Type", typeJSON)
	replicatest.Await(t, "the transaction is committed", func() bool { return len(rows(t, c, "events", 0)) == 1 })
}

func TestSourceWritesAsItsCreator(t *testing.T) {
	t.Parallel()
	const adminToken = "the-admin-token-of-this-test-0123456789"
	b := harness.Start(t, harness.Options{Args: []string{"--auth"}, Env: []string{"WASMILL_ADMIN_TOKEN=" + adminToken}})
	admin, ctx := b.ClientWith(t, client.Options{Token: adminToken}), deadline(t)
	security := client.NewSecurity(admin)
	topic(t, admin, "events", 1)
	write := client.ACL{Principal: "User:ann", Operation: "write", ResourceType: "topic", Name: "events"}
	must(security.CreateACLs(ctx, write, client.ACL{Principal: "User:ann", Operation: "all", ResourceType: "source", Name: "in"},
		client.ACL{Principal: "User:ann", Operation: "all", ResourceType: "secret", Name: "hook"}))(t)
	token := must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:ann"}))(t)
	putSource(t, b.ClientWith(t, client.Options{Token: token.Token}), "in", api.SourceSpec{})

	wantResult(t, hook(t, b, "1", "a"), api.WebhookStored)
	wantResult(t, hook(t, b, "2", "b", "Authorization", "Basic of-a-proxy"), api.WebhookStored)
	refusal{code: errcode.InvalidSignature}.expect(t, call(t, b, "POST", api.WebhookPath+"in", nil, "Authorization", "Bearer "+token.Token))
	for _, path := range []string{"/v1/topics/events/records", "/v1/sources/in"} {
		refusal{code: errcode.AuthenticationFailed}.expect(t, call(t, b, "GET", path, nil, standardHeaders(t, hookSecret, "3", time.Now(), "")...))
	}

	discreet := func(code errcode.Code, a answer) {
		t.Helper()
		if (refusal{code: code}).expect(t, a); bytes.Contains(a.Body, []byte("events")) || bytes.Contains(a.Body, []byte("User:")) {
			t.Errorf("the response names the topic or the creator: %s", a.Body)
		}
	}
	must(security.DeleteACLs(ctx, write))(t)
	discreet(errcode.ConnectorStopped, hook(t, b, "3", "c"))
	must(security.CreateACLs(ctx, write))(t)
	wantResult(t, hook(t, b, "3", "c"), api.WebhookStored)
	wantStored(t, admin, "events", "a", "b", "c")

	must(security.PutQuota(ctx, "User:ann", client.QuotaLimits{ProduceBytesPerSecond: 1024}))(t)
	wantResult(t, hook(t, b, "4", strings.Repeat("x", 500_000)), api.WebhookStored)
	discreet(errcode.ThrottlingQuotaExceeded, hook(t, b, "5", "e"))
}

// Uploads that nobody has verified fill only their share of the request memory.
func TestUnverifiedWebhooksLeaveMemoryForProducers(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--max-in-flight-bytes", "16MiB", "--max-body-bytes", "4MiB", "--max-module-bytes", "4MiB"}})
	c := b.Client(t)
	topic(t, c, "events", 1)
	putSource(t, c, "in", api.SourceSpec{Scheme: api.SchemeGitHub})
	const uploads, size = 10, 1 << 20 // more than the 8 MiB for all bodies
	statuses := make(chan int, uploads)
	for range uploads {
		conn := must((&net.Dialer{}).DialContext(deadline(t), "tcp", strings.TrimPrefix(b.URL, "http://")))(t)
		defer conn.Close()
		head := fmt.Sprintf("POST %sin HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\nX-Hub-Signature-256: sha256=%064d\r\n\r\n", api.WebhookPath, size, 0)
		_, _ = io.WriteString(conn, head+strings.Repeat("x", size-1)) // a refused upload may be cut off
		go func() {
			if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
				statuses <- resp.StatusCode
				resp.Body.Close()
			}
		}()
	}
	for range uploads - 2 { // a quarter of the budget holds two
		select {
		case status := <-statuses:
			if status != errcode.Overloaded.Info().HTTPStatus {
				t.Fatalf("status %d", status)
			}
		case <-deadline(t).Done():
			t.Fatal("the broker holds more than two uploads")
		}
	}
	if a := call(t, b, "POST", "/v1/topics/events/records", make([]byte, size/2), "Content-Type", "application/octet-stream"); a.Status != http.StatusOK {
		t.Errorf("a produce request got %d %s", a.Status, a.Body)
	}
}

func TestConcurrentRedeliveriesWithDifferentKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	brokers := startCluster(t, 3)
	c := brokers[0].Client(t)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "events", Partitions: 6, Replication: 3})
	awaitSound(t, c, 6)
	putSource(t, c, "in", api.SourceSpec{KeyHeader: "X-Key"})
	var want []string
	for i := range 20 {
		id := fmt.Sprintf("%02d", i)
		want = append(want, id)
		answers := make([]answer, 6)
		var senders sync.WaitGroup
		for n := range answers {
			senders.Go(func() { answers[n] = hook(t, brokers[n%3], id, id, "X-Key", fmt.Sprint(n)) })
		}
		senders.Wait()
		for _, a := range answers {
			if a.Status != http.StatusOK && a.Status != http.StatusServiceUnavailable {
				t.Fatalf("got %d %s", a.Status, a.Body)
			}
		}
		if !slices.ContainsFunc(answers, func(a answer) bool { return a.Status == http.StatusOK }) {
			t.Fatalf("every request with the id %s has failed: %s", id, answers[0].Body)
		}
		wantResult(t, hook(t, brokers[i%3], id, id, "X-Key", "later"), api.WebhookDuplicate)
	}
	if got := slices.Sorted(slices.Values(everywhere(t, c, "events"))); !slices.Equal(got, want) {
		t.Errorf("stored %q", got)
	}
}

func TestRedeliveriesInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	brokers := startCluster(t, 3)
	c := brokers[1].Client(t)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "events", Partitions: 3, Replication: 3})
	putSource(t, c, "in", api.SourceSpec{})
	setCommands(t, c)
	send := func(b *harness.Broker, body string) (a answer) {
		replicatest.Await(t, "the source accepts a webhook", func() bool {
			a = hook(t, b, body, body)
			return a.Status != http.StatusServiceUnavailable
		})
		return a
	}
	var want []string
	for i := range 12 {
		want = append(want, fmt.Sprintf("k%02d", i))
		send(brokers[i%3], want[i])
	}
	redeliver := func(through ...*harness.Broker) {
		t.Helper()
		for _, b := range through {
			for _, body := range want {
				wantResult(t, send(b, body), api.WebhookDuplicate)
			}
			refusal{code: errcode.InvalidRecord}.expect(t, send(b, "r"))
		}
	}
	redeliver(brokers...)
	cliOutput(t, brokers[0], "topic", "alter", "events", "--partitions", "7")
	awaitSound(t, c, 7)
	redeliver(brokers...)
	brokers[0].Kill(t)
	redeliver(brokers[1:]...) // during the elections
	brokers[0] = brokers[0].Restart(t)
	awaitSound(t, c, 7)
	redeliver(brokers[0])

	cliOutput(t, brokers[0], "pipeline", "delete", "events")
	wantResult(t, send(brokers[2], "r"), api.WebhookStored)
	got := everywhere(t, c, "events")
	if slices.Sort(got); !slices.Equal(got, append(want, "r")) {
		t.Errorf("stored %q", got)
	}
	if len(rows(t, c, "events", 0)) >= len(want) {
		t.Error("one partition has all records")
	}
}

// The redeliveries belong in new partitions, and only a replica that does not lead knows the originals.
func TestRedeliveryWhileTheOriginalHasNoLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const events = 24
	brokers := startCluster(t, 3)
	c, ctx := brokers[0].Client(t), deadline(t)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "events", Partitions: 1, Replication: 2})
	putSource(t, c, "in", api.SourceSpec{})
	for i := range events {
		replicatest.Await(t, "the source accepts a webhook", func() bool {
			return hook(t, brokers[0], fmt.Sprint(i), "body").Status == http.StatusOK
		})
	}
	cliOutput(t, brokers[0], "topic", "alter", "events", "--partitions", "7")
	awaitSound(t, c, 7)
	replicas := must(c.Topic(ctx, "events"))(t).Replicas[0].Replicas
	survivor := brokers[must(strconv.Atoi(replicas[0]))(t)-1]
	killed := brokers[must(strconv.Atoi(replicas[1]))(t)-1]
	killed.Kill(t)
	c = survivor.Client(t)
	replicatest.Await(t, "partition 0 has no leader", func() bool {
		described, err := c.Topic(ctx, "events")
		return err == nil && len(described.Replicas[0].InSync) == 0
	})

	var senders sync.WaitGroup
	for i := range events {
		senders.Go(func() {
			if a := hook(t, survivor, fmt.Sprint(i), "body"); a.Status != http.StatusServiceUnavailable {
				t.Errorf("redelivery %d: got %d %s, want 503", i, a.Status, a.Body)
			}
		})
	}
	senders.Wait()

	killed.Restart(t)
	for i := range events {
		var a answer
		replicatest.Await(t, "the partition is back", func() bool {
			a = hook(t, survivor, fmt.Sprint(i), "body")
			return a.Status != http.StatusServiceUnavailable && a.Status != http.StatusGatewayTimeout
		})
		wantResult(t, a, api.WebhookDuplicate)
	}
}
