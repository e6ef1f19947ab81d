package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli"
	"github.com/wasmill/wasmill/core/api"
)

// session runs commands in this process against one broker. Temporary brokers are processes of this test binary.
type session struct {
	testing.TB
	server, token string
}

// newSession starts a broker, and acts as its superuser.
func newSession(t testing.TB, auth string) session {
	t.Helper()
	data := t.TempDir()
	b := serve(t, data, "--auth="+auth, "--kafka", "off")
	t.Cleanup(func() { b.cmd.Wait() }) // the test's context has killed it
	token, _ := os.ReadFile(filepath.Join(data, "admin.token"))
	return session{t, b.url, strings.TrimSpace(string(token))}
}

// try runs a command line whose arguments have no spaces, and returns both outputs together.
func (s session) try(stdin, line string) (code int, output string) {
	var out bytes.Buffer
	variables := map[string]string{"WASMILL_SERVER": s.server, "WASMILL_TOKEN": s.token}
	streams := cli.Streams{In: strings.NewReader(stdin), Out: &out, Err: &out, Getenv: func(k string) string { return variables[k] }}
	return cli.Run(s.Context(), streams, "test", strings.Fields(line)), out.String()
}

// want requires an exit code, and texts in the output in their order.
func (s session) want(code int, stdin, line string, texts ...string) string {
	s.Helper()
	got, output := s.try(stdin, line)
	if got != code {
		s.Fatalf("%s: exit code %d, want %d:\n%s", line, got, code, output)
	}
	rest := output
	var found bool
	for _, text := range texts {
		if _, rest, found = strings.Cut(rest, text); !found {
			s.Fatalf("%s: %q is missing or out of order:\n%s", line, text, output)
		}
	}
	return output
}

// export returns the directory of an export and its files.
func (s session) export() (dir string, files map[string]string) {
	s.Helper()
	dir, files = s.TempDir(), map[string]string{}
	s.want(0, "", "export "+dir)
	fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(data)
		return nil
	})
	return dir, files
}

// copyShop returns a copy of the sample manifests with each file changed by edit.
func copyShop(t *testing.T, edit func(string) string) string {
	dir := t.TempDir()
	for _, name := range []string{"shop.yaml", "order.avsc", "tag.js"} {
		text, err := os.ReadFile(filepath.Join("testdata/apply", name))
		if err != nil {
			t.Fatal(err)
		}
		os.WriteFile(filepath.Join(dir, name), []byte(edit(string(text))), 0o600)
	}
	return dir
}

const pepper = "a-secret-of-more-than-16-bytes"

func TestApplyThenExportRebuildsTheSetup(t *testing.T) {
	t.Parallel()
	s := newSession(t, "on")
	s.want(2, "", "apply --no-trial -f testdata/apply", "shop.yaml:27: pipeline orders needs secret pepper, which does not exist")
	s.want(0, pepper, "secret set pepper")
	s.want(0, "", "apply -f testdata/apply", "create module", "create schema common/money", "create schema orders-value",
		"create acl deny", "create topic", "create pipeline", "create derivation", "create acl allow")
	windows := copyShop(t, func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") })
	s.want(0, "", "apply --prune -f "+windows, "0 created, 0 updated, 0 deleted")
	s.want(1, "", "diff -f testdata/apply --var partitions=1", "cannot shrink", "partitions: 2 -> 1")

	// The view stays at the older version of its module. The subject gets a gap and an incompatible version.
	edited := copyShop(t, func(text string) string { return strings.ReplaceAll(text, `!== ""`, `!== "x"`) })
	s.want(0, "", "module push "+filepath.Join(edited, "tag.js"))
	s.want(0, "", "schema compatibility ../con --set NONE")
	for _, text := range []string{`"int"`, `"long"`, `"string"`} {
		s.want(0, text, "schema register ../con - --type avro")
	}
	s.want(0, "", "schema delete ../con 1")
	s.want(0, "", "schema compatibility ../con --set FULL")
	s.want(0, "", "view create encoded --topic masked --stage tag@1,encode=subject:common/money")
	s.want(0, `{"type":"record","name":"Money","fields":[]}`, "schema register common/money - --type avro")
	s.want(0, "", "derive pause mask")
	dir, files := s.export()
	s.want(0, "", "diff --prune -f "+dir)
	if text := fmt.Sprint(files); strings.Contains(text, pepper) || files["modules/tag-v1.js"] == "" || files["schemas/___con.avsc"] == "" {
		t.Errorf("exported %s", text)
	}

	rebuilt := newSession(t, "on")
	empty, _ := rebuilt.export()
	rebuilt.want(0, "", "diff --prune -f "+empty)
	rebuilt.want(0, pepper, "secret set pepper")
	rebuilt.want(0, "", "apply --no-trial -f "+dir)
	if _, again := rebuilt.export(); !maps.Equal(files, again) {
		t.Errorf("the exports differ:\n%v\n%v", files, again)
	}
	rebuilt.want(0, "", "view get tagged --json", `"z": "${literal}"`, `"01": "007"`, "12345678901234567890123")

	s.want(0, "", "apply --no-trial -f testdata/apply", "common/money: this schema is version 1, and the latest is version 2")
	s.want(0, "topics: [{name: failed}]", "apply --prune --allow-data-loss -f -",
		"delete acl allow", "delete view", "delete topic", "delete schema orders-value", "delete schema common/money", "delete acl deny")
	s.want(0, "topics: [{name: failed}]", "diff --prune -f -")
}

func TestApplyReportsAllProblemsAndChangesNothing(t *testing.T) {
	t.Parallel()
	s := newSession(t, "on")
	s.want(0, "", "topic create wide --partitions 2")
	s.want(0, `"string"`, "schema register names - --type avro")
	_, before := s.export()
	s.want(2, `topics:
  - {name: fine}
  - {name: a, partitons: 2}
  - {name: b, partitions: many}
  - {name: fine}
  - {name: c, config: {retention.sm: 1}}
  - {name: wide, partitions: 1}
  - {name: d, replication: 3}
  - {name: other}
schemas:
  - {subject: names, schema: '"long"'}
  - {subject: x, schema: '"int"', references: [{name: y, subject: y}]}
  - {subject: y, schema: '"int"', references: [{name: x, subject: x}]}
modules:
  - {builtin: redact}
  - {name: broken, file: absent.wasm}
pipelines:
  - topic: fine
    stages:
      - {module: redact, config: {mask: [a]}}
      - {module: redact, config: {nonsense: 1}}
views:
  - {name: v, topic: fien, stages: [{module: redact, config: {mask: ["${unset}"]}}]}
  - {name: w, topic: fnie, stages: [{module: fitler}]}
derivations:
  - {name: there, topic: fine, output: other, stages: [{module: redact}]}
  - {name: back, topic: other, output: fine, stages: [{module: redact}]}
acls:
  - {principal: ann, operation: read, resource_type: topic, name: fine}
`, "apply -f -", `:3: unknown key "partitons"; did you mean "partitions"?`, ":4: partitions must be an integer",
		":5: topic fine is already declared", ":6: retention.sm", "did you mean retention.ms", ":7: topic wide has 2 partitions",
		":8: replication is 3", ":11: schema names: ", "incompatible", ":13: references form a cycle: x -> y -> x", ":16: cannot read",
		":21: pipeline fine: ", "nonsense", ":23: variable unset is not set", ":24: view w needs module fitler",
		":24: view w needs topic fnie", `did you mean "fine"`, ":26: derivations form a cycle: fine -> other -> fine",
		":29: acl ", "User:NAME", "Nothing was changed")
	if _, after := s.export(); !maps.Equal(before, after) {
		t.Errorf("the cluster has changed:\n%v\n%v", before, after)
	}
}

const guarded = `
topics: [{name: in, config: {retention.ms: -1}}, {name: out}]
modules: [{builtin: redact}]
pipelines: [{topic: in, stages: [{module: redact, config: {mask: [email]}}]}]
derivations: [{name: copy, topic: in, output: out, stages: [{module: redact, config: {mask: [name]}}]}]
`

// After each request of an apply or a prune, a record is either refused or masked, and the run can be repeated.
func TestInterruptedApplyLeaksNothingAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	var allowed atomic.Int64
	proxy := s.proxied(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/v1/deployments") && !strings.HasSuffix(r.URL.Path, "/switch") { // the lease
			return false
		}
		if r.Method == http.MethodGet || allowed.Add(-1) >= 0 {
			return false
		}
		io.Copy(io.Discard, r.Body)
		http.Error(w, "interrupted", http.StatusTeapot)
		return true
	})
	const line = "apply --no-trial --prune --allow-data-loss -f -"
	for _, manifest := range []string{guarded, "modules: [{builtin: redact}]"} {
		interruptions := 0
		for code := 1; code != 0; interruptions++ {
			allowed.Store(1)
			var output string
			if code, output = proxy.try(manifest, line); interruptions > 10 {
				t.Fatalf("no progress:\n%s", output)
			}
			s.try(`{"email":"ann@example.org"}`, "produce in --timeout 1s")
			if _, stored := s.try("", "consume in"); strings.Contains(stored, "ann@") {
				t.Fatalf("an unmasked record was stored after:\n%s", output)
			}
		}
		if s.want(0, manifest, "diff --prune -f -"); interruptions < 4 {
			t.Errorf("only %d interruptions", interruptions)
		}
	}
}

func TestApplyDestroysDataOnlyWithConfirmation(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const line = "apply --no-trial -f -"
	s.want(0, guarded, line)
	s.want(0, `{"name":"ann"}`, "produce in")
	id, _, _ := strings.Cut(s.want(0, "", "derive get copy --json"), ",")

	s.want(0, strings.Replace(guarded, "[name]", "[city]", 1), line, `stages.0.config.mask: ["name"] -> ["city"]`)
	s.want(0, strings.Replace(guarded, "output: out", "output: out, start_from: latest", 1), line, "keeps its position")
	s.want(2, strings.Replace(guarded, "topic: in, output: out", "topic: out, output: in", 1), line, "cannot be changed")
	s.want(0, "", "derive get copy --json", id)

	inline := func(key string) string { return strings.Replace(guarded, "mask: [name]", "hash: [name], key: "+key, 1) }
	if output := s.want(0, inline(pepper), line, "plain text") + s.want(1, inline(pepper+"2"), "diff -f -"); strings.Contains(output, pepper) {
		t.Errorf("a secret was printed:\n%s", output)
	}

	defaults := strings.Replace(guarded, ", config: {retention.ms: -1}", "", 1)
	s.want(2, defaults, line, "update topic in: deletes its records older than 168h", "--allow-data-loss")
	s.want(0, defaults, line+" --allow-data-loss", `config.retention.ms: "-1" -> (not set)`)

	s.want(0, "topics: [{name: out}]", line, "0 deleted")
	s.want(1, "topics: [{name: out}]", "diff --prune -f -", "delete derivation", "delete pipeline", "delete topic in", "delete module")
	s.want(2, "topics: [{name: out}]", line+" --prune", "derivation copy: deletes its position", "topic in: deletes all its records")
	s.want(2, "queues: [{name: q, topic: in}]", line+" --prune --allow-data-loss", "--prune would delete it")
	s.want(2, "quotas: [{principal: 'User:a'}]", line, ":1: ACLs and quotas need authentication")
	s.want(2, "# empty", line+" --prune --allow-data-loss", "declares no resources")
	s.want(0, "", "consume in", "ann")
}

func TestApplyChangesTheGroupsOfAnAggregateWithoutConfirmation(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const line = "apply --no-trial -f -"
	counts := func(config string) string {
		return `topics: [{name: in}, {name: out}]
derivations: [{name: counts, topic: in, output: out, stages: [{module: aggregate, config: ` + config + `}]}]`
	}
	s.want(0, counts("{by: key}"), line)
	s.want(0, counts("{fields: [amount]}"), line)
	s.want(0, counts("{by: value.user}"), line)
	s.want(0, counts("{by: key}"), line)
	s.want(0, counts("{size: 1h}"), line)
}

func TestApplyAndExportRespectPermissions(t *testing.T) {
	t.Parallel()
	admin := newSession(t, "on")
	const grants = `acls:
  - {principal: "User:ci", role: developer, name: ci-, pattern: prefixed}
  - {principal: "User:ci", operation: alter, resource_type: security}
`
	const line = "apply --no-trial -f -"
	admin.want(0, grants+"topics: [{name: hidden}]", line)
	var created api.Token
	json.Unmarshal([]byte(admin.want(0, "", "token create ci --json")), &created)
	ci := session{t, admin.server, created.Token}

	ci.want(2, "topics: [{name: ci-a}, {name: foreign}]", line, "User:ci needs create on topic foreign")
	ci.want(2, "queues: [{name: ci-q, topic: hidden}]", line, "hidden from the caller")
	ci.want(2, "topics: [{name: ci-a, partitions: 0}]", line, "partitions must be from 1")
	ci.want(2, "topics: [{name: ci-a}]", line+" --prune", "would lock the caller out")
	ci.want(2, `acls: [{principal: "User:*", permission: deny, operation: all, resource_type: security}]`, line, "would deny the caller")
	admin.want(3, "", "topic describe ci-a")
	// The broker restricts the routes of this author, which is no drift.
	own := grants + `topics: [{name: ci-a}]
modules: [{name: ci-redact, builtin: redact}]
pipelines: [{topic: ci-a, stages: [{module: ci-redact, config: {mask: [a]}}]}]`
	ci.want(0, own, line+" --prune", "3 created")
	ci.want(0, own, "diff -f -")
	dir := filepath.Join(t.TempDir(), "new")
	ci.want(1, "", "export "+dir, "may not read", "topics")
	ci.want(0, "", "export --partial "+dir, "not exported: topics")
}

func TestApplyKnowsTheTablesOfStages(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const line = "apply --no-trial --allow-data-loss -f -"
	const topics = "topics: [{name: in}, {name: rows, config: {cleanup.policy: compact}}]"
	const stages = `modules:
  - {builtin: lookup}
  - {name: own, script: "export function transform(record, out) { out.keep(); }"}
views:
  - {name: joined, topic: in, stages: [{module: lookup, config: {table: rows, into: row}}]}
  - {name: unrelated, topic: in, stages: [{module: own, config: {table: not a topic}}]}
`
	s.want(2, stages+"topics: [{name: in}]", line, ":5: stage 0 needs topic rows")
	s.want(2, stages+"topics: [{name: in}, {name: rows}]", line, ":5: topic rows cannot be a table")
	s.want(2, stages+topics+"\nderivations: [{name: d, topic: joined, output: in, stages: [{module: own}]}]", line,
		"derivation d needs a topic, but joined is a view")
	s.want(0, stages+topics, line)
	s.want(0, stages+topics, "diff -f -")
	s.want(2, stages+"topics: [{name: in}]", line+" --prune", "--prune would delete it")
	s.want(2, "topics: [{name: rows}]", line, "must stay compacted")
	dir, _ := s.export()
	s.want(0, "", "diff --prune -f "+dir)
}

func TestManifestTestsNeedNoCluster(t *testing.T) {
	// A temporary broker that inherited these would not start, or would join a cluster.
	t.Setenv("WASMILL_CONFIG", filepath.Join(t.TempDir(), "absent.yaml"))
	t.Setenv("WASMILL_MIN_REPLICATION", "3")
	session{TB: t, server: "unused.invalid"}.want(1, guarded+`tests:
  - name: right
    input: [{topic: in, records: [{value: {name: a, email: b}}]}]
    expect: [{topic: out, records: [{value: {name: "[redacted]", email: "[redacted]"}}]}]
  - name: wrong
    input: [{topic: in, records: [{value: {name: a}}, {value: {}}]}]
    expect:
      - topic: out
        records:
          - value: {name: a}
          - value: {}
      - {topic: in, records: []}
  - name: rejected
    input: [{topic: in, records: [{value: not JSON}]}]
    expect: [{topic: in, records: []}]
`, "test -f -", "ok   right", "FAIL wrong", "FAIL rejected", "1 of 3 tests passed", `:15: the record becomes out: {"name":"[redacted]"}`,
		":17: in has the unexpected record", "in rejected 1 of the records, not 0")
}

// BenchmarkUnchangedApply compares an apply of 1,000 unchanged topics with their export.
func BenchmarkUnchangedApply(b *testing.B) {
	s, manifest := newSession(b, "on"), "topics:\n"
	for i := range 1000 {
		manifest += fmt.Sprintf("  - {name: topic-%d, config: {retention.ms: 3600000}}\n", i)
	}
	s.want(0, manifest, "apply -f -", "1000 created")
	var export, apply time.Duration
	for b.Loop() {
		dir, start := b.TempDir(), time.Now()
		s.want(0, "", "export "+dir)
		exported := time.Now()
		s.want(0, "", "apply -f "+dir, "1000 unchanged")
		export, apply = export+exported.Sub(start), apply+time.Since(exported)
	}
	b.ReportMetric(export.Seconds()*1000/float64(b.N), "export-ms")
	b.ReportMetric(apply.Seconds()*1000/float64(b.N), "apply-ms")
	b.ReportMetric(float64(apply)/float64(export), "apply/export")
}
