package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
)

const applyStdin = "apply --no-trial --allow-data-loss --hold-timeout 1m --drain-timeout 1m -f -"

// withoutDeployments answers as a broker that predates deployments.
func withoutDeployments(w http.ResponseWriter, r *http.Request) bool {
	if !strings.HasPrefix(r.URL.Path, "/v1/deployments") {
		return false
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusNotFound)
	io.WriteString(w, `{"code":1021,"name":"NOT_FOUND","status":404,"retriable":false,"detail":"no such route"}`)
	return true
}

// twoSteps renames "a" to field, and field to "done".
func twoSteps(field, more string) string {
	return fmt.Sprintf(`
topics: [{name: in}, {name: mid}, {name: out}]
derivations:
  - {name: first, topic: in, output: mid, stages: [{module: rename, config: {fields: {a: %[1]s}}}]}
  - {name: second, topic: mid, output: out, stages: [{module: rename, config: {fields: {%[1]s: done}}}]%[2]s}
`, field, more)
}

func TestApplyRefusesAMixtureOfFlows(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	s.want(0, twoSteps("x", ", paused: true"), applyStdin)
	s.want(0, `{"a":1}`, "produce in")
	s.want(0, "", "consume mid --follow --count 1") // only now does the paused step have a backlog
	s.want(4, twoSteps("y", ""), applyStdin, "derivation second is paused", "nothing was switched", "--allow-mixed second")
	s.want(0, twoSteps("x", ", paused: true"), "diff -f -")
	s.proxied(withoutDeployments).want(1, twoSteps("y", ""), applyStdin, "upgrade all brokers")
}

// The second run reads the cluster before the first one changes it, and would find nothing to do for one derivation.
func TestConcurrentRunsTakeTurns(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	s.want(0, twoSteps("x", ""), applyStdin)
	var once sync.Once
	overtaken := s.proxied(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && r.URL.Path == "/v1/deployments" {
			once.Do(func() { s.try(twoSteps("y", ""), applyStdin) })
		}
		return false
	})
	wanted := strings.Replace(twoSteps("x", ""), "done", "finished", 1)
	overtaken.want(0, wanted, applyStdin, `fields.a: "y" -> "x"`, "2 updated")
	s.want(0, wanted, "diff -f -")

	unchanged := s.proxied(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet {
			t.Errorf("an unchanged manifest causes %s %s", r.Method, r.URL)
		}
		return false
	})
	unchanged.want(0, wanted, applyStdin+" --prune", "0 created, 0 updated, 0 deleted")
}

func TestANewVersionKeepsTheDiscardsOfTheOld(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	manifest := func(field string) string {
		return fmt.Sprintf(`
topics: [{name: in}, {name: out}, {name: guarded}]
modules: [{name: strict, script: "export function transform(record, out) { record.json(); out.keep() }"}]
x-stages: &stages [{module: strict, on_error: drop, config: {version: %s}}]
pipelines: [{topic: guarded, stages: *stages}]
views: [{name: seen, topic: in, stages: *stages}]
derivations: [{name: copy, topic: in, output: out, stages: *stages}]
`, field)
	}
	s.want(0, manifest("x"), applyStdin)
	s.want(0, "no JSON\n{}", "produce in")
	s.try("no JSON", "produce guarded")
	s.want(0, "", "consume seen")
	s.want(0, "", "consume out --follow --count 1")
	s.want(0, manifest("y"), applyStdin)
	s.await("status reports three problems", func() bool {
		_, output := s.try("", "status")
		return strings.Count(output, "1 record was discarded") == 3
	})
	for _, line := range []string{"derive resume copy", "view acknowledge seen", "pipeline acknowledge guarded"} {
		s.want(0, "", line)
	}
	s.want(0, manifest("z"), applyStdin)
	s.await("the derivation has read its account", func() bool {
		_, output := s.try("", "derive get copy --json")
		return !strings.Contains(output, `"partial"`)
	})
	s.want(0, "", "status")
}

func TestApplyAcceptsNewerSchemasAndPrunesOnlyItsOwn(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const manifest = `
schemas: [{subject: a-typed-value, schema: '"int"'}]
topics: [{name: a-typed}, {name: a-kept}]
`
	s.want(0, manifest, applyStdin)
	for _, subject := range []string{"a-typed-value", "a-kept-value", "a-kept-shop.Order", "a-gone-value", "b-gone-value"} {
		s.want(0, `"long"`, "schema register "+subject+" - --type avro")
	}
	s.want(0, "", "topic create a-gone")
	s.want(0, "", "topic create b-other")
	s.want(0, "", "view create b-reader --topic a-gone --stage pass")
	s.want(2, manifest, applyStdin+" --prune-prefix a-", "would delete topic a-gone, which view b-reader needs")
	s.want(0, "", "view delete b-reader")
	s.want(0, manifest, applyStdin+" --prune-prefix a-", "the latest is version 2", "delete topic a-gone", "delete schema a-gone-value", "2 deleted")
	s.want(0, manifest, applyStdin+" --prune", "delete topic b-other", "delete schema b-gone-value", "delete module pass", "3 deleted")
}

func TestBuiltinsNeedNoPush(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	const view = "topics: [{name: %[1]s}]\nviews: [{name: %[1]s-view, topic: %[1]s, stages: [{module: pass}]}]\n"
	const declared = "modules: [{builtin: pass}]\n"
	s.want(0, fmt.Sprintf(view, "a"), "apply -f -", "2 created")
	s.want(0, fmt.Sprintf(view, "a"), applyStdin+" --prune", "0 created, 0 updated, 0 deleted")
	s.want(0, fmt.Sprintf(view+declared+"---\n", "a")+fmt.Sprintf(view+declared, "b"), applyStdin, "2 created")
	s.want(2, declared+"---\nmodules: [{name: pass, builtin: sample}]", applyStdin, "already declared")

	s.want(0, `{"a":1}`, "produce a")
	s.want(0, "", `consume a --module rename --module-config {"fields":{"a":"b"}}`, `{"b":1}`)
	s.want(0, "", `pipeline set b --stage sample,config={"percent":100}`)
}

func TestApplyLeavesAPromotedLinkAlone(t *testing.T) {
	t.Parallel()
	kafka := peertest.FreeAddress(t)
	start := func(args ...string) session {
		b := serve(t, t.TempDir(), args...)
		t.Cleanup(func() { b.cmd.Wait() })
		return session{TB: t, server: b.url}
	}
	source, s := start("--kafka", kafka), start("--kafka", "off", "--allow-outbound", "127.0.0.1")
	source.want(0, "", "topic create orders")
	manifest := fmt.Sprintf("links: [{name: old, from: {brokers: [%q]}, topics: [orders]}]", kafka)
	s.want(0, manifest, applyStdin, "1 created")
	s.want(0, "", "link promote old --force")
	s.want(0, manifest, applyStdin+" --prune", "was promoted and stays paused", "0 created, 0 updated, 0 deleted")
}

func TestApplySetsThePipelineOfARestoringTopic(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	response, err := http.Post(s.server+"/v1/backup/restores", "application/json", bytes.NewBufferString(`{"source":"b/in","topic":{"name":"in"}}`))
	if err != nil || response.StatusCode >= 300 {
		t.Fatal(response, err)
	}
	response.Body.Close()
	const pipeline = "pipelines: [{topic: in, stages: [{module: pass}]}]\n"
	s.want(7, pipeline+`
topics: [{name: in, config: {retention.ms: -1}}, {name: raw}]
derivations: [{name: fill, topic: raw, output: in, stages: [{module: pass}]}]`, applyStdin, "create pipeline in", "not completely restored")
	s.want(0, strings.Replace(pipeline, "pass}", "pass, on_error: drop}", 1)+"topics: [{name: in}]", applyStdin, "update pipeline in")
}

func TestApplyDividesLargeChanges(t *testing.T) {
	t.Parallel()
	s := newSession(t, "off")
	// padded returns views of 60 kB each.
	padded := func(count int, padding string) string {
		text := "---\ntopics: [{name: other}]\nviews:\n"
		for n := range count {
			text += fmt.Sprintf("- {name: v%d, topic: other, stages: [{module: redact, config: {mask: [a], replacement: %s}}]}\n",
				n, strings.Repeat(padding, 60_000))
		}
		return text
	}
	const chain = "topics: [{name: in}, {name: out}]\nderivations: [{name: %s, topic: in, output: out, start_from: latest, stages: [{module: pass}]}]\n"
	s.want(0, fmt.Sprintf(chain, "old"), applyStdin)

	// A record that arrives between two switches must pass the old derivation or its replacement.
	var switches atomic.Int64
	busy := s.proxied(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/switch") {
			s.try(fmt.Sprint("record", switches.Add(1)), "produce in")
		}
		return false
	})
	large := fmt.Sprintf(chain, "new") + padded(20, "x")
	busy.want(0, large, applyStdin+" --prune")
	if switches.Load() < 3 {
		t.Fatalf("there were only %d switches", switches.Load())
	}
	s.want(0, "", "consume out --follow --count 1", "record1")
	s.await("the last record arrives", func() bool {
		_, output := s.try("", "consume out")
		return strings.Contains(output, fmt.Sprint("record", switches.Load()))
	})
	s.want(0, "", "consume out", "record1", "record2", "record3")

	s.want(4, padded(20, "y"), applyStdin, "too large for one switch", "several runs")
	s.want(0, large, "diff -f -")
	s.want(0, padded(10, "y"), applyStdin, "10 updated")
}

func TestApplyAcceptsARouteThatLeadsBack(t *testing.T) {
	t.Parallel()
	newSession(t, "off").want(0, `
topics: [{name: in}, {name: tried}, {name: out}]
derivations:
  - {name: try, topic: in, output: tried, stages: [{module: pass}]}
  - {name: retry, topic: tried, output: out, stages: [{module: route, config: {routes: [{when: "value.again == true", to: in}]}}]}
`, applyStdin)
}

func TestAJoinInATestSeesNoLaterRows(t *testing.T) {
	t.Parallel()
	session{TB: t}.want(0, `
topics: [{name: logins}, {name: counts, config: {cleanup.policy: compact}}, {name: out}]
derivations:
  - {name: count, topic: logins, output: counts, stages: [{module: aggregate}]}
  - {name: join, topic: logins, output: out, stages: [{module: lookup, config: {table: counts, fields: [count]}}]}
tests:
  - name: attempts are numbered
    input: [{topic: logins, records: [{key: ann, value: {}}, {key: ann, value: {}}, {key: ann, value: {}}]}]
    expect: [{topic: out, records: [{value: {count: 1}}, {value: {count: 2}}, {value: {count: 3}}]}]
`, "test -f -", "1 of 1 test passed")
}
