package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func generateKey(t *testing.T) string {
	return strings.TrimSpace(harness.Run(t, nil, "secret", "generate-key").Stdout)
}

func awaitEncrypted(t *testing.T, c *client.Client) {
	t.Helper()
	replicatest.Await(t, "the secrets are encrypted", func() bool {
		e, err := client.NewSecurity(c).SecretEncryption(t.Context())
		return err == nil && e.State == api.EncryptionOn
	})
}

func TestStatusNotesUnencryptedSecretsUnderAuth(t *testing.T) {
	t.Parallel()
	const token = "the-admin-token-of-the-test"
	b := harness.Start(t, harness.Options{Args: []string{"--auth"}, Env: []string{"WASMILL_ADMIN_TOKEN=" + token}})
	result := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL, "WASMILL_TOKEN=" + token}, "status")
	if result.Code != 0 || !strings.Contains(result.Stdout, "Secrets      not encrypted") {
		t.Errorf("status: %+v", result)
	}
}

// TestSecretKeyLifecycle adds a key, takes a backup, and restores it without the key, with the key and with a new one.
func TestSecretKeyLifecycle(t *testing.T) {
	skipSlowRecovery(t)
	const token = "a-token-to-search-for"
	delivered := make(chan struct{}, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != token {
			t.Errorf("the sink sent the token %q", got)
		}
		delivered <- struct{}{}
	}))
	t.Cleanup(receiver.Close)
	var b *harness.Broker
	restart := func(data string, args ...string) {
		if b != nil {
			b.Stop(t)
		}
		b = harness.Start(t, harness.Options{Data: data, Args: append(args, "--allow-outbound", receiver.Listener.Addr().String())})
	}
	webhook := func() int {
		return call(t, b, "POST", api.WebhookPath+"shop", []byte(`{"by":"ann"}`), "Authorization", "Bearer "+token).Status
	}
	restart("")
	cliOutput(t, b, "secret", "set", "token", "--file", inputFile(t, token))
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "topic", "create", "hooks", "--partitions", "1")
	const stage = `redact,secret.key=token,config={"hash":["by"]}`
	cliOutput(t, b, "pipeline", "set", "hooks", "--stage", stage)
	topic(t, b.Client(t), "raw", 1)
	topic(t, b.Client(t), "derived", 1)
	cliOutput(t, b, "derive", "create", "mask", "--topic", "raw", "--output", "derived", "--stage", stage)
	cliOutput(t, b, "view", "create", "masked", "--topic", "raw", "--stage", stage)
	cliOutput(t, b, "apply", "-f", inputFile(t,
		`sinks: [{name: billing, topic: hooks, http: {url: "`+receiver.URL+`", secret_headers: {Authorization: token}}}]`,
		`sources: [{name: shop, topic: hooks, scheme: token, secrets: [token]}]`))
	if status := cliOutput(t, b, "status"); webhook()/100 != 2 || strings.Contains(status, "Secrets") {
		t.Fatalf("without a key, the webhook failed or the status is:\n%s", status)
	}
	hashed := cliOutput(t, b, "consume", "hooks")

	keyFile, backup, restored := inputFile(t, generateKey(t)), t.TempDir(), filepath.Join(t.TempDir(), "data")
	restart(b.Data, "--secret-key-file", keyFile)
	awaitEncrypted(t, b.Client(t))
	wantText(t, cliOutput(t, b, "status"), "Secrets      encrypted with key")
	cliOutput(t, b, "backup", "create", backup)
	cliOutput(t, b, "restore", backup, "--data", restored)
	copies := &site{brokers: []*harness.Broker{b, {Data: backup}, {Data: restored}}}
	if names := copies.filesWith(token); len(names) > 0 {
		t.Errorf("the token is in %v", names)
	}

	restart(restored)
	cliOutput(t, b, "sink", "resume", "billing")
	cliOutput(t, b, "source", "resume", "shop")
	wantText(t, cliFailure(t, b, "status", "--skip-transforms"), "cannot decrypt secrets")
	wantText(t, cliFailure(t, b, "pipeline", "set", "hooks", "--stage", `redact,secret.key=token,config={"hash":["to"]}`), "does not have")
	if ready := call(t, b, "GET", "/readyz", nil); ready.Status != http.StatusServiceUnavailable {
		t.Errorf("without the key, the readiness probe gets %+v", ready)
	}
	produce(t, b.Client(t), "raw", 0, `{"by":"ann"}`)
	if read := call(t, b, "GET", "/v1/topics/masked/partitions/0/records", nil); read.Status != http.StatusServiceUnavailable {
		t.Errorf("without the key, a read of the view gets %+v", read)
	}
	if status := webhook(); status != http.StatusServiceUnavailable {
		t.Errorf("without the key, a webhook gets %d", status)
	}
	for n, file := range []string{keyFile, inputFile(t, generateKey(t))} {
		if restart(restored, "--secret-key-file", file); file != keyFile {
			produce(t, b.Client(t), "raw", 0, `{"by":"ann"}`)
			cliOutput(t, b, "secret", "set", "token", "--file", inputFile(t, token))
		}
		replicatest.Await(t, "a webhook is stored", func() bool { return webhook()/100 == 2 })
		replicatest.Await(t, "the sink has delivered", func() bool { return len(delivered) >= n+2 })
		if got := cliOutput(t, b, "consume", "hooks"); got != strings.Repeat(hashed, n+2) {
			t.Errorf("the records are %q, want each to be %q", got, hashed)
		}
		awaitEnd(t, b.Client(t), "derived", 0, int64(n+1))
		for _, name := range []string{"derived", "masked"} {
			if got := cliOutput(t, b, "consume", name); got != strings.Repeat(hashed, n+1) {
				t.Errorf("%s has %q, want each record to be %q", name, got, hashed)
			}
		}
	}
}

func TestRecoveryNeedsNoKeyAndKeepsNoSecret(t *testing.T) {
	skipSlowRecovery(t)
	s := newSite(t, "", nil)
	s.env = []string{"WASMILL_SECRET_KEY=" + generateKey(t)}
	s.start(0, 1, 2)
	s.settle()
	awaitEncrypted(t, s.client(0))
	must(client.NewSecurity(s.client(0)).PutSecret(deadline(t), "token", webhookToken))(t)
	s.recoverWithoutThird(0, 1, 2)
	awaitEncrypted(t, s.client(0))
	cliOutput(t, s.brokers[0], "topic", "create", "hooks", "--partitions", "1", "--replication", "1")
	cliOutput(t, s.brokers[0], "source", "create", "shop", "--topic", "hooks", "--scheme", "token", "--secret", "token")
	replicatest.Await(t, "the token is accepted", func() bool {
		return call(t, s.brokers[1], "POST", api.WebhookPath+"shop", []byte("{}"), "Authorization", "Bearer "+webhookToken).Status/100 == 2
	})
	var last struct {
		Plan struct{ Cluster, Image string }
	}
	must(0, json.Unmarshal(must(os.ReadFile(filepath.Join(s.brokers[0].Data, "recovered.json")))(t), &last))(t)
	if last.Plan.Cluster == "" || last.Plan.Image != "" {
		t.Errorf("recovered.json has %+v", last.Plan)
	}
}
