package e2e

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const copiesFlow = `
topics:
  - {name: changes}
  - {name: customers, config: &table {cleanup.policy: compact, max.compaction.lag.ms: 60000}}
  - {name: renamed, config: *table}
  - {name: masked, config: *table}
  - {name: by-mail, config: *table}
  - {name: scripted, config: *table}
  - {name: slow, config: {cleanup.policy: compact, max.compaction.lag.ms: 120000}}
  - {name: vips, config: {cleanup.policy: compact}}
  - {name: dead}
  - {name: orders}
  - {name: cities}
  - {name: counts}
  - {name: moved, config: *table}
  - {name: unrelated}
views:
  - {name: full, topic: orders, stages: [{module: lookup, config: {table: customers, key: value.customer, into: row}}]}
derivations:
  - {name: unwrap, topic: changes, output: customers, stages: [{module: unwrap}]}
  - {name: rename, topic: customers, output: renamed, stages: [{module: rename, config: {fields: {mail: address}}}]}
  - name: mask
    topic: renamed
    output: masked
    reads: events
    stages:
      - {module: route, config: {routes: [{when: value.vip == true, to: vips}]}}
      - {module: redact, config: {mask: [address]}, on_error: dead_letter, dead_letter_topic: dead}
  - name: rekey
    topic: customers
    output: by-mail
    reads: events
    stages: [{module: rekey, config: {fields: [mail]}}, {module: project, config: {fields: {city: city}}}]
  - {name: move, topic: customers, output: moved, stages: [{module: rekey, config: {fields: [mail]}}]}
  - {name: script, topic: customers, output: scripted, stages: [{module: remember}]}
  - {name: slow, topic: customers, output: slow, stages: [{module: pass}]}
  - {name: cities, topic: orders, output: cities, stages: [{module: lookup, config: {table: customers, key: value.customer, fields: [city]}}]}
  - {name: counts, topic: customers, output: counts, reads: events, stages: [{module: aggregate, config: {by: value.city}}]}
sinks:
  - {name: crm, topic: full, http: {url: "URL"}}
`

// wantCopies compares the copies with a map from places to "yes" or "possibly", followed by the codes of the warnings.
func wantCopies(t *testing.T, found *api.FieldCopies, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, c := range found.Copies {
		words := []string{map[bool]string{false: "yes", true: "possibly"}[c.Possible]}
		for _, w := range c.Warnings {
			words = append(words, w.Code)
		}
		got[c.Kind+" "+c.Name] = strings.Join(slices.Compact(words), " ")
	}
	if !maps.Equal(got, want) {
		t.Errorf("the copies are\n%q, want\n%q", got, want)
	}
}

func copiesOf(t *testing.T, c *client.Client, topic, field string) *api.FieldCopies {
	return must(client.Deployments{Client: c}.Copies(deadline(t), topic, field))(t)
}

func TestCopiesOfAField(t *testing.T) {
	t.Parallel()
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer endpoint.Close()
	b := harness.Start(t, harness.Options{Args: []string{"--allow-outbound", endpoint.Listener.Addr().String()}})
	pushRemember(t, b)
	cliOutput(t, b, "apply", "-f", inputFile(t, strings.Replace(copiesFlow, "URL", endpoint.URL, 1)))
	want := map[string]string{
		"topic customers": "yes", "topic renamed": "yes", "topic changes": "possibly not_compacted upstream",
		"topic vips": "yes no_deadline", "topic dead": "possibly dead_letter not_compacted", "topic by-mail": "yes key_changed",
		"topic scripted": "possibly unknown_stage", "derivation script": "possibly state", "topic slow": "yes later_deadline",
		"derivation cities": "yes", "derivation rekey": "yes", "sink crm": "yes external looked_up",
		"derivation move": "possibly", "topic moved": "yes",
	}
	var found api.FieldCopies
	must(0, json.Unmarshal([]byte(cliOutput(t, b, "topic", "copies", "customers", "--field", "value.mail", "--json")), &found))(t)
	wantCopies(t, &found, want)
	if found.Copies[0].Name != "customers" || found.Copies[0].DeadlineMS != 60000 || found.Incomplete != nil {
		t.Errorf("got %+v", found)
	}

	// The output keeps what the replaced version has written.
	cliOutput(t, b, "derive", "create", "slow", "--topic", "customers", "--output", "slow", "--stage", `redact,config={"remove":["mail"]}`)
	cliOutput(t, b, "derive", "pause", "rekey")
	cliOutput(t, b, "queue", "set", "work", "--topic", "renamed", "--dead-letter-topic", "unrelated")
	want["topic slow"], want["topic by-mail"] = "possibly earlier_version later_deadline", "yes key_changed paused"
	want["topic unrelated"], want["derivation rekey"] = "possibly dead_letter not_compacted", "yes paused"
	wantCopies(t, copiesOf(t, b.Client(t), "customers", "mail"), want)

	text := strings.Join(strings.Fields(cliOutput(t, b, "topic", "copies", "customers", "--field", "city")), " ")
	wantText(t, text, "topic masked yes derivation mask erased, with a deadline of 1m0s")
	wantText(t, text, "warning: derivation counts drops tombstones in aggregate")
	wantText(t, cliFailure(t, b, "topic", "copies", "full"), "for a view, specify its topic")
	wantText(t, cliFailure(t, b, "topic", "copies", "customers", "--field", "a..b"), "empty key")
}

func TestCopiesFollowARenameInTheSchema(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	register := func(field string) {
		schema := `{"type":"record","name":"U","fields":[{"name":"id","type":"long"},` + field + `]}`
		cliOutput(t, b, "schema", "register", "users-value", inputFile(t, schema), "--type", "avro")
	}
	register(`{"name":"mail","type":"string"}`)
	cliOutput(t, b, "apply", "-f", inputFile(t, `
topics: [{name: users}, {name: old-name}, {name: ids}]
derivations:
  - {name: a, topic: users, output: old-name, stages: [{module: project, encode: json, config: {fields: {m: mail}}}]}
  - {name: b, topic: users, output: ids, stages: [{module: project, encode: json, config: {fields: {id: id}}}]}`))
	register(`{"name":"email","type":"string","aliases":["mail"]}`)
	wantCopies(t, copiesOf(t, b.Client(t), "users", "email"), map[string]string{
		"topic users": "yes not_compacted", "topic old-name": "possibly earlier_version not_compacted",
	})
}

func TestCopiesSayThatSomeAreHidden(t *testing.T) {
	t.Parallel()
	b, ctx := harness.Start(t, harness.Options{Security: harness.NewSecurity(t)}), deadline(t)
	c := b.Client(t)
	for _, name := range []string{"open-in", "open-out", "secret"} {
		topic(t, c, name, 1)
	}
	remove := []client.Stage{{Module: "redact", Config: json.RawMessage(`{"remove":["mail"]}`)}}
	must(c.PutDerivation(ctx, "open-mask", client.DerivationSpec{Topic: "open-in", Output: "open-out", Stages: remove}))(t)
	must(c.PutDerivation(ctx, "open-copy", client.DerivationSpec{Topic: "open-in", Output: "secret", Stages: []client.Stage{{Module: "pass"}}}))(t)
	wantCopies(t, copiesOf(t, c, "open-in", "mail"), map[string]string{"topic open-in": "yes not_compacted", "topic secret": "yes not_compacted"})

	security := client.NewSecurity(c)
	for _, kind := range []string{"topic", "derivation"} {
		must(security.CreateACLs(ctx, client.ACL{Principal: "User:ann", Operation: "describe", ResourceType: kind, Name: "open-", Pattern: "prefixed"}))(t)
	}
	ann := b.ClientWith(t, client.Options{Token: must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:ann"}))(t).Token})
	found := copiesOf(t, ann, "open-in", "mail")
	wantCopies(t, found, map[string]string{ // the result must not reveal what the stages do
		"topic open-in": "yes not_compacted", "topic open-out": "possibly not_compacted unknown_stage",
	})
	if len(found.Incomplete) != 1 || !strings.Contains(found.Incomplete[0], "hidden") {
		t.Errorf("incomplete is %q", found.Incomplete)
	}
	if _, err := (client.Deployments{Client: ann}).Copies(ctx, "secret", ""); !client.IsCode(err, client.CodeTopicAuthorizationFailed) {
		t.Errorf("a hidden topic: %v", err)
	}
}
