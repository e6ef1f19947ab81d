package settings_test

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
)

func flatten(fields []settings.Field) (all []settings.Field) {
	for _, f := range fields {
		all = append(append(all, f), flatten(f.Fields)...)
	}
	return all
}

func fieldsOf[Spec any]() []settings.Field { return flatten(settings.Fields(reflect.TypeFor[Spec]())) }

func declared() []settings.Field {
	return slices.Concat(fieldsOf[api.LinkSpec](), fieldsOf[api.SinkSpec](), fieldsOf[api.SourceSpec]())
}

var (
	credentialKey = regexp.MustCompile(`secret|(^|_)(password|passphrase|token|credentials?|(api|access|private)_key)$`)
	addressKey    = regexp.MustCompile(`(^|_)(url|uri|endpoint|address|host|broker|server)(s|es)?$`)
)

// unreferenced lists the settings that seem to name a secret or an address, but do not say so.
func unreferenced(fields []settings.Field) (paths []string) {
	for _, f := range fields {
		secret := credentialKey.MatchString(f.Key) || strings.Contains(f.Phrase(), "secret")
		address := addressKey.MatchString(f.Key)
		if f.Fields == nil && (secret && f.Ref != settings.Secret || address && f.Ref != settings.URL && f.Ref != settings.Address && f.Ref != settings.Postgres) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

func TestSecretsAndAddressesHaveRefs(t *testing.T) {
	for _, path := range unreferenced(declared()) {
		if path == "public_url" || path == "hmac.secret_encoding" { // a URL that is only hashed, and an enumeration
			continue
		}
		t.Errorf("%s needs a ref tag, without which it is not authorized; a credential must be the name of a secret", path)
	}
	type faulty struct {
		Good  string `json:"good_secret" ref:"secret"`
		Key   string `json:"key_secret"`
		Plain string `json:"password"`
		Group *struct {
			Login string `json:"login" doc:"The secret with the login."`
			URL   string `json:"url"`
		} `json:"group"`
	}
	if got := unreferenced(fieldsOf[faulty]()); !slices.Equal(got, []string{"key_secret", "password", "group.login", "group.url"}) {
		t.Errorf("found %q", got)
	}
}

func TestTagsAreComplete(t *testing.T) {
	for _, f := range declared() {
		switch {
		case !strings.HasSuffix(f.Doc, "."):
			t.Errorf("%s needs a doc tag with sentences", f.Path)
		case f.Default != "" && len(f.Enum) > 0 && !slices.Contains(f.Enum, f.Default):
			t.Errorf("the default of %s is not among its values", f.Path)
		case f.Variant != "" && f.Summary == "":
			t.Errorf("%s needs a summary tag", f.Path)
		}
	}
}

// The flow graph, which bounds cycles and orders deployments, reads the outputs of sinks by these paths.
func TestTheFlowGraphKnowsTheOutputsOfSinks(t *testing.T) {
	for _, f := range fieldsOf[api.SinkSpec]() {
		if f.Ref == settings.Output && f.Path != "dead_letter_topic" && f.Path != "http.reply_topic" {
			t.Errorf("add %s to addConnector in core/metadata/flow.go, and to this test", f.Path)
		}
	}
}

func parse[Spec any](t *testing.T, text string) *Spec {
	t.Helper()
	spec := new(Spec)
	if err := json.Unmarshal([]byte(text), spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

func TestFillStoresTheReleasedDefaults(t *testing.T) {
	sink := func(text string) any { return parse[api.SinkSpec](t, text) }
	for want, spec := range map[string]any{
		`{"topic":"","start_from":"earliest","http":{"url":""},"order":"key","concurrency":2,"batch_size":1,"timeout_ms":30000}`: sink(
			`{"http":{},"concurrency":2}`),
		`{"topic":"","start_from":"earliest","kafka":{"connection":{"brokers":null},"topic":"","max_message_bytes":1048588},` +
			`"order":"key","concurrency":16,"batch_size":500,"timeout_ms":30000}`: sink(`{"kafka":{}}`),
		`{"topic":"","start_from":"earliest","iceberg":{"catalog":"","table":"","oauth":{"client_id":"","client_secret":""},` +
			`"partition_by":"day","commit_interval_ms":60000},"timeout_ms":30000}`: sink(`{"iceberg":{"oauth":{}}}`),
		`{"from":{"brokers":null},"topics":null,"groups":["*"],"start_from":"earliest"}`: parse[api.LinkSpec](t, `{"groups":[]}`),
		`{"topic":"","scheme":"standard","secrets":null,"max_body_bytes":1048576}`:       new(api.SourceSpec),
	} {
		settings.Fill(spec)
		if got, _ := json.Marshal(spec); string(got) != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	const http, iceberg = `"http":{"url":"u"}`, `"iceberg":{"catalog":"c","table":"t"}`
	for members, want := range map[string]string{
		http + `,"concurrency":1024`: "",
		`"order":"key"`:              "specify exactly one destination among http, kafka",
		http + "," + iceberg:         "specify exactly one destination among http, kafka",
		http + `,"order":"hunter2"`:  "order must be key, partition or none",
		http + `,"concurrency":1025`: "concurrency must be from 1 to 1024, not 1025",
		http + `,"timeout_ms":-1`:    "timeout_ms must be from 1 to 600000, not -1",
		iceberg + `,"batch_size":1`:  "batch_size does not apply to an Iceberg sink",
		`"http":{}`:                  "http.url is missing; set it to the http or https URL",
		`"kafka":{"topic":"t"}`:      "kafka.connection.brokers is missing",
		`"iceberg":{"catalog":"c","table":"t","oauth":{"client_id":"i"}}`: "iceberg.oauth.client_secret is missing",
		`"http":{"url":"u","signing_secrets":["a","b","c","d","e"]}`:      "http.signing_secrets has 5 items; the limit is 4",
	} {
		err := settings.Check(parse[api.SinkSpec](t, `{"topic":"t",`+members+`}`))
		if (err == nil) != (want == "") ||
			err != nil && (!errcode.Is(err, errcode.InvalidRequest) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: %v, want %q", members, err, want)
		}
	}
}

func TestReferences(t *testing.T) {
	spec := parse[api.SinkSpec](t, `{"topic":"in","dead_letter_topic":"dead","http":{"url":"u","signing_secrets":["a",""],
		"headers":{"A":"plain"},"secret_headers":{"A":"c","B":"b"},"tls":{"key_secret":"key"}}}`)
	var got []string
	for _, r := range settings.References(spec) {
		got = append(got, r.Path+": "+string(r.Kind)+" "+r.Name)
	}
	want := []string{
		"topic: input in", "http.url: url u", "http.signing_secrets: secret a", "http.signing_secrets: secret ",
		"http.secret_headers: secret b", "http.secret_headers: secret c", "http.tls.key_secret: secret key", "dead_letter_topic: output dead",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestSummarize(t *testing.T) {
	for text, want := range map[string]string{
		`{"topic":"in","kafka":{"topic":"out","connection":{"brokers":["a:1","b:2"]}}}`: "topic out at a:1,b:2",
		`{"iceberg":{"table":"{catalog}","catalog":"c"}}`:                               "table {catalog} at c",
		`{"topic":"in"}`: "",
	} {
		if got := settings.Summarize(parse[api.SinkSpec](t, text)); got != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}
