package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// These tests cover the definitions of Iceberg sinks, which stay paused. tests/iceberg covers the tables.

var lakeSecrets = []string{"catalog-token", "client-secret", "store-key"}

// startLake returns a broker with lakeSecrets, and an allowed URL at which any request fails the test.
func startLake(t *testing.T, o harness.Options) (_ *harness.Broker, url string) {
	unused := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("a paused sink requested %s", r.URL)
	}))
	t.Cleanup(unused.Close)
	o.Args = []string{"--allow-outbound", unused.Listener.Addr().String()}
	b := harness.Start(t, o)
	for _, name := range lakeSecrets {
		must(client.NewSecurity(b.Client(t)).PutSecret(deadline(t), name, webhookToken))(t)
	}
	return b, unused.URL
}

func TestIcebergSinkCommands(t *testing.T) {
	t.Parallel()
	b, url := startLake(t, harness.Options{})
	c := b.Client(t)
	typedTopic(t, b, "orders", userSchema(""))
	args := func(line string) []string { return strings.Fields("sink " + strings.ReplaceAll(line, "URL", url)) }
	want := &api.IcebergDestination{
		Catalog: url, Warehouse: "main", Table: "shop.orders", Columns: api.IcebergColumnsSchema, Subject: "orders-value",
		PartitionBy: "hour", CommitIntervalMS: 5000,
		OAuth:   &api.IcebergOAuth{ClientID: "id", ClientSecret: "client-secret", TokenURL: url + "/token", Scope: "all"},
		Storage: &api.IcebergStorage{Endpoint: url, Region: "north", AccessKeyID: "key", SecretKeySecret: "store-key"},
	}
	change := func(line string, shown ...string) {
		t.Helper()
		output := cliOutput(t, b, args(line)...)
		for _, text := range shown {
			wantText(t, output, text)
		}
		if got := must(sinksOf(c).Describe(deadline(t), "lake"))(t).Spec.Iceberg; !reflect.DeepEqual(got, want) {
			t.Errorf("%s\ngot  %s\nwant %s", line, must(json.Marshal(got))(t), must(json.Marshal(want))(t))
		}
	}
	change(`create lake --paused --topic orders --iceberg URL --warehouse main --table shop.orders --columns schema
		--subject orders-value --partition-by hour --commit-interval 5s --oauth-client-id id --oauth-client-secret client-secret
		--oauth-token-url URL/token --oauth-scope all --s3-endpoint URL --s3-region north --s3-access-key-id key
		--s3-secret-key-secret store-key`, "table shop.orders at "+url, "schema, subject orders-value", "interval 5s", "OAuth client id")
	wantText(t, cliOutput(t, b, "sink", "list"), "table shop.orders at")

	want.OAuth.Scope, want.Storage.Region, want.CommitIntervalMS = "write", "south", 120_000
	change("alter lake --oauth-scope write --s3-region south --commit-interval 2m", "access key key with secret store-key")
	want.OAuth, want.Storage, want.TokenSecret = nil, nil, "catalog-token"
	change(`alter lake --oauth-client-id= --catalog-token-secret catalog-token --s3-endpoint= --s3-region= --s3-access-key-id=
		--s3-secret-key-secret=`, "token in secret catalog-token", "credentials from the catalog")

	for line, problem := range map[string]string{
		"create s --topic orders --iceberg URL":                               "--iceberg and --table",
		"create s --topic orders --url URL --table a.b":                       "--table does not apply to an HTTP sink",
		"create s --topic orders --kafka URL --remote-topic a --subject a":    "--subject does not apply to a Kafka sink",
		"alter lake --concurrency 4":                                          "--concurrency does not apply to an Iceberg sink",
		"alter lake --columns raw --subject=":                                 "another table",
		"create s --topic orders --iceberg URL --table a.b --subject missing": "no usable schema",
		"alter lake --url URL":                                                "--url does not apply to an Iceberg sink",
		"alter lake --commit-interval 500us":                                  "from 100ms to 1h",
		"alter lake --oauth-scope all":                                        "OAuth needs",
		"alter lake --table shop.a#b":                                         "must not contain #",
		"alter lake --partition-by week":                                      "partition_by",
	} {
		wantText(t, cliFailure(t, b, args(line)...), problem)
	}

	// A subject would also change the columns that were chosen by default.
	topic(t, c, "untyped", 1)
	wantText(t, cliOutput(t, b, args("create raw --paused --topic untyped --iceberg URL --table shop.raw")...), "Columns     raw\n")
	wantText(t, cliOutput(t, b, args("create typed --paused --topic orders --iceberg URL --table shop.b")...), "schema, subject orders-value")
	wantText(t, cliFailure(t, b, args("alter raw --subject orders-value")...), "another table")
	cliOutput(t, b, args("alter raw --subject orders-value --table shop.typed")...)
}

func TestIcebergSinksInManifests(t *testing.T) {
	t.Parallel()
	b, url := startLake(t, harness.Options{})
	text := strings.ReplaceAll(`
sinks:
  - {name: plain, topic: orders, paused: true, iceberg: {catalog: "URL", table: shop.plain, token_secret: catalog-token}}
  - name: typed
    topic: orders
    paused: true
    iceberg:
      catalog: "URL"
      table: shop.typed
      subject: order
      oauth: {client_id: id, client_secret: client-secret}
      storage: {endpoint: "URL", access_key_id: key, secret_key_secret: store-key}
topics: [{name: orders}]
schemas: [{subject: order, schema: {type: record, name: Order, fields: [{name: id, type: long}]}}]
`, "URL", url)
	manifest, dir := inputFile(t, text), t.TempDir()
	wantText(t, cliOutput(t, b, "test", "-f", manifest), "4 valid resources")
	wantText(t, cliOutput(t, b, "apply", "-f", manifest), "4 created")
	wantText(t, cliOutput(t, b, "apply", "-f", manifest), "4 unchanged")
	cliOutput(t, b, "export", dir)
	wantText(t, cliOutput(t, b, "apply", "--prune", "-f", dir), "0 created, 0 updated, 0 deleted")
	if exported := string(must(os.ReadFile(filepath.Join(dir, "sinks.yaml")))(t)); strings.Contains(exported, webhookToken) {
		t.Errorf("a secret is in:\n%s", exported)
	}

	edited := func(old, replacement string) string { return inputFile(t, strings.Replace(text, old, replacement, 1)) }
	for _, secret := range lakeSecrets {
		wantText(t, cliFailure(t, b, "diff", "-f", edited(secret, "other")), "needs secret other")
	}
	for problem, file := range map[string]string{
		"needs schema other":                edited("subject: order\n", "subject: other\n"),
		"http, kafka, iceberg and postgres": edited("iceberg: {", `http: {url: "`+url+`"}, iceberg: {`),
		"concurrency":                       edited("name: plain", "name: plain, concurrency: 4"),
		"--allow-outbound":                  edited(`endpoint: "`+url, `endpoint: "`+b.URL),
	} {
		wantText(t, cliFailure(t, b, "diff", "-f", file), problem)
	}
	wantText(t, cliOutput(t, b, "apply", "-f", edited("shop.plain", "shop.plain, commit_interval_ms: 1000")),
		"iceberg.commit_interval_ms: 60000 -> 1000")
}

func TestIcebergSinkNeedsEveryPermission(t *testing.T) {
	t.Parallel()
	b, url := startLake(t, harness.Options{Security: harness.NewSecurity(t)})
	admin := b.Client(t)
	security := client.NewSecurity(admin)
	topic(t, admin, "orders", 1)
	topic(t, admin, "refused", 1)
	storage := &api.IcebergStorage{AccessKeyID: "key", SecretKeySecret: "store-key"}
	for sink, to := range map[string]*api.IcebergDestination{
		"catalog-token": {Catalog: url, Table: "shop.a", Subject: "typed-value", Storage: storage, TokenSecret: "catalog-token"},
		"client-secret": {Catalog: url, Table: "shop.b", Storage: storage, OAuth: &api.IcebergOAuth{ClientID: "id", ClientSecret: "client-secret"}},
	} {
		create := func(user string, grants []string) error {
			for _, grant := range grants {
				words := strings.Fields(grant)
				acl := client.ACL{Principal: "User:" + user, Operation: words[0], ResourceType: words[1], Name: words[2]}
				must(security.CreateACLs(deadline(t), acl))(t)
			}
			token := must(security.CreateToken(deadline(t), client.TokenSpec{Principal: "User:" + user}))(t)
			sinks := sinksOf(b.ClientWith(t, client.Options{Token: token.Token}))
			_, err := sinks.CreatePaused(deadline(t), sink, api.SinkSpec{Topic: "orders", DeadLetterTopic: "refused", Iceberg: to})
			return err
		}
		grants := []string{"alter sink " + sink, "read topic orders", "write topic refused", "read secret store-key", "read secret " + sink}
		if to.Subject != "" {
			grants = append(grants, "describe topic typed")
		}
		for n, missing := range grants {
			err := create(fmt.Sprint(sink, n), slices.Delete(slices.Clone(grants), n, n+1))
			if !client.IsCode(err, errcode.AuthorizationFailed) && !client.IsCode(err, errcode.TopicAuthorizationFailed) {
				t.Errorf("without %s: %v", missing, err)
			}
		}
		if err := create(sink, grants); err != nil {
			t.Errorf("with %q: %v", grants, err)
		}
	}
}
