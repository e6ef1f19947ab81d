package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const webhookToken = "a-token-that-must-not-be-shown-anywhere"

// connected is a broker with one connector of each kind. The sink delivers the topic that the link fills.
type connected struct {
	*harness.Broker
	t         *testing.T
	origin    *client.Client
	url       string // of the receiver
	manifest  string
	delivered chan string
}

func startConnected(t *testing.T) *connected {
	origin := harness.Start(t, harness.Options{})
	c := &connected{t: t, origin: origin.Client(t), delivered: make(chan string, 100), manifest: filepath.Join(t.TempDir(), "setup.yaml")}
	topic(t, c.origin, "orders", 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); r.Header.Get("Authorization") == webhookToken {
			c.delivered <- string(body)
		}
	}))
	t.Cleanup(receiver.Close)
	c.url = receiver.URL
	c.Broker = harness.Start(t, harness.Options{Args: []string{"--allow-outbound", origin.Kafka + "," + receiver.Listener.Addr().String()}})
	must(client.NewSecurity(c.Client(t)).PutSecret(deadline(t), "token", webhookToken))(t)
	must(0, os.WriteFile(c.manifest, []byte(`
topics: [{name: hooks}]
links: [{name: east, from: {brokers: ["`+origin.Kafka+`"]}, topics: ["ord*"]}]
sinks: [{name: billing, topic: orders, http: {url: "`+receiver.URL+`", secret_headers: {Authorization: token}}}]
sources: [{name: shop, topic: hooks, scheme: token, secrets: [token]}]
`), 0o600))(t)
	wantText(t, c.cli("apply", "-f", c.manifest), "4 created")
	return c
}

func (c *connected) cli(args ...string) string {
	c.t.Helper()
	return cliOutput(c.t, c.Broker, args...)
}

// pass writes a record at the origin and waits for its delivery. Earlier records may be repeated.
func (c *connected) pass(value string) {
	c.t.Helper()
	produce(c.t, c.origin, "orders", 0, value)
	for timeout := deadline(c.t).Done(); ; {
		select {
		case got := <-c.delivered:
			if got == value {
				return
			}
		case <-timeout:
			c.t.Fatalf("%q was not delivered: %s", value, c.cli("sink", "get", "billing"))
		}
	}
}

func (c *connected) webhook() int {
	return call(c.t, c.Broker, "POST", api.WebhookPath+"shop", []byte("{}"), "Authorization", "Bearer "+webhookToken).Status
}

func TestCopiesStartWithHaltedConnectors(t *testing.T) {
	t.Parallel()
	unpack := documented(t, "restore")
	const startLine = "systemctl start wasmill"
	started := slices.Index(unpack, startLine)
	if started < 0 {
		t.Fatalf("the manual's restore steps lack the line %q; update this test: %q", startLine, unpack)
	}
	unpack = unpack[:started] // a take-over would resume the connectors
	for name, steps := range map[string]struct{ save, restore []string }{
		"file copy": {documented(t, "backup"), append(unpack, documented(t, "mark")...)},
		"backup": {
			[]string{"wasmill backup create /backup --server SERVER"},
			[]string{
				"systemctl stop wasmill", "rm -r /var/lib/wasmill", "wasmill restore /backup --data /var/lib/wasmill",
				"systemctl start wasmill",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, backup := startConnected(t), t.TempDir()
			c.pass("before the backup")
			for n := range steps.save {
				steps.save[n] = strings.ReplaceAll(steps.save[n], "SERVER", c.URL)
			}
			c.Broker = obey(t, c.Broker, steps.save, backup)
			c.pass("after the backup")
			c.Broker = obey(t, c.Broker, steps.restore, backup)

			wantText(t, c.cli("apply", "-f", c.manifest), "4 unchanged")
			all := must(client.AnyConnectors{Client: c.Client(t)}.List(deadline(t)))(t)
			status := cliFailure(t, c.Broker, "status")
			for _, found := range all {
				if found.State != api.ConnectorHalted || len(all) != 3 {
					t.Errorf("one of %d connectors is %+v", len(all), found.ConnectorInfo)
				}
				wantText(t, status, "wasmill "+string(found.Kind)+" resume "+found.Name)
			}
			if status, copied := c.webhook(), len(rows(t, c.Client(t), "orders", 0)); status != http.StatusServiceUnavailable || copied != 1 {
				t.Errorf("while halted, a webhook gets %d and the link has copied %d records", status, copied)
			}
			for _, found := range all {
				c.cli(string(found.Kind), "resume", found.Name)
			}
			c.pass("after the restore")
			if status, copied := c.webhook(), len(rows(t, c.Client(t), "orders", 0)); status/100 != 2 || copied != 3 {
				t.Errorf("when resumed, a webhook gets %d and the link has copied %d records", status, copied)
			}
		})
	}
}

func TestConnectorsInManifests(t *testing.T) {
	t.Parallel()
	c := startConnected(t)
	c.pass("first")
	wantText(t, c.cli("apply", "--prune", "-f", c.manifest), "0 created, 0 updated, 0 deleted, 4 unchanged")
	wantText(t, c.cli("test", "-f", c.manifest), "4 valid resources")

	dir := t.TempDir()
	wantText(t, c.cli("export", dir), "exported 4 resources") // without the linked topic
	c.cli("diff", "--prune", "-f", dir)
	shown := c.cli("sink", "get", "billing", "--json") + c.cli("source", "get", "shop", "--json") + c.Log()
	for _, name := range []string{"links", "sinks", "sources"} {
		shown += string(must(os.ReadFile(filepath.Join(dir, name+".yaml")))(t))
	}
	if strings.Contains(shown, webhookToken) {
		t.Errorf("the secret is in:\n%s", shown)
	}

	text := string(must(os.ReadFile(c.manifest))(t))
	edited := func(old, replacement string) string { return inputFile(t, strings.Replace(text, old, replacement, 1)) }
	for want, file := range map[string]string{
		"needs secret other":             edited("Authorization: token", "Authorization: other"),
		"needs topic payments":           edited("topic: orders", "topic: payments"),
		"cannot be changed":              edited("topic: orders", "topic: hooks"),
		`write "tls: {}"`:                edited("from: {", "from: {tls: , "),
		"--allow-outbound":               edited(c.url, c.URL),
		"link east fills topic orders":   edited("{name: hooks}", "{name: hooks}, {name: orders}"),
		"--prune would delete link east": edited("links:", "x-links:"),
	} {
		wantText(t, cliFailure(t, c.Broker, "apply", "--prune", "--allow-data-loss", "-f", file), want)
	}
	changed := edited("topic: orders", "topic: orders, paused: true, concurrency: 2")
	wantText(t, c.cli("apply", "-f", changed), "concurrency: 16 -> 2")
	wantText(t, c.cli("sink", "list"), "paused")
	wantText(t, c.cli("apply", "-f", changed), "4 unchanged")
	wantText(t, c.cli("apply", "-f", c.manifest), "paused: true -> false")
	c.pass("second")

	without := edited("sinks:", "x-sinks:")
	wantText(t, cliFailure(t, c.Broker, "apply", "--prune", "-f", without), "its position")
	wantText(t, c.cli("apply", "--prune", "--allow-data-loss", "-f", without), "delete sink billing")
}
