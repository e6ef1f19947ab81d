package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/deadletters"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/broker"
)

// deadLetterShell has the topic orders, whose pipeline sent three records to the two partitions of dead.
func deadLetterShell(t *testing.T) shell {
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("", "topic create orders")
	admin.ok("", "topic create dead -p 2")
	script := filepath.Join(t.TempDir(), "closed.js")
	noError(t, os.WriteFile(script, []byte(`export function transform(r, out) { out.reject(7, "closed\x1b") }`), 0o600))
	admin.ok("", "module push", script)
	admin.ok("", "pipeline set orders --stage closed,on_error=dead_letter,dead_letter_topic=dead")
	for _, key := range []string{"a", "d", "d"} {
		admin.ok("v-"+key+"\n", "produce orders --key", key)
	}
	return admin
}

func TestDeadLetterCommands(t *testing.T) {
	t.Parallel()
	admin := deadLetterShell(t)
	golden(t, "dead-letter.txt", admin.ok("", "dead-letter list dead"))
	admin.expect(exit.OK, "There are more", "", "dead-letter list dead -n 2")
	admin.expect(exit.OK, "not readable yet: 0:1-9.", "", "dead-letter list dead --range 0:0-9")
	for _, bad := range []string{"5", "0:3-1", "0:-1", "0:9223372036854775807", ""} {
		admin.expect(exit.Usage, "--range", "", "dead-letter replay dead --to orders --range", bad)
	}
	admin.expect(exit.Usage, "--to", "", "dead-letter replay dead")
	admin.expect(exit.OK, "name its dead-letter topic", "", "dead-letter list orders")
	if r := admin.run("", "dead-letter replay dead --to dead"); r.code != exit.Refused || strings.Contains(r.err, "retry") {
		t.Errorf("replay to the same topic: %+v", r)
	}
	admin.expect(exit.NotFound, "none", "", "dead-letter list none")
	admin.expect(exit.Failure, "set --source", "", "dead-letter replay dead --to orders --source other")
	admin.expect(exit.Rejected, "3 dead_lettered", "", "dead-letter replay dead --to orders")
	admin.expect(exit.OK, "6", "", "count dead")

	admin.ok("", "pipeline delete orders")
	support := admin.as("support")
	const replay = "dead-letter replay dead --to orders --range 0:1,1:2-3" // the letters that failed again
	admin.ok("", "acl grant support --operation write --topic orders")
	support.expect(exit.Refused, "TOPIC_AUTHORIZATION_FAILED", "", "dead-letter list dead --range 0:0")
	support.expect(exit.Refused, "TOPIC_AUTHORIZATION_FAILED", "", replay)
	admin.ok("", "acl revoke support --all")
	admin.ok("", "acl grant support --operation read --topic dead")
	support.expect(exit.OK, "v-a", "", "dead-letter list dead")
	support.expect(exit.Refused, "TOPIC_AUTHORIZATION_FAILED", "", replay)
	admin.ok("", "acl grant support --operation write --topic orders")
	support.expect(exit.OK, "3 stored", "", replay)
	support.expect(exit.OK, "6 duplicate", "", "dead-letter replay dead --to orders")
	support.expect(exit.OK, "1 stored", "", "dead-letter replay dead --to orders --range 0:0 --again")
	if got := admin.ok("", "consume orders"); got != "v-a\nv-d\nv-d\nv-a\n" {
		t.Errorf("orders has %q", got)
	}
	if got := admin.ok("", "dead-letter list dead"); strings.Count(got, "orders") != 2*6 {
		t.Errorf("each dead letter must show its source and its replay:\n%s", got)
	}
}

func TestReplayKeepsPseudonyms(t *testing.T) {
	t.Parallel()
	admin := adminShell(t, startSecured(t, broker.AuthOn))
	admin.ok("", "topic create payments")
	admin.ok("", "topic create dead")
	admin.ok("", "module push --builtin redact")
	admin.ok("", "module push --builtin validate")
	set := func(hash, required string) {
		admin.ok("", "pipeline set payments",
			"--stage", `redact,config={"hash":[`+hash+`],"key":"0123456789abcdef"}`,
			"--stage", `validate,on_error=dead_letter,dead_letter_topic=dead,config={"schema":{"required":["`+required+`"]}}`)
	}
	set(`"user"`, "currency")
	admin.ok("{\"user\":\"ann\"}\n{\"user\":\"ann\"}\n", "produce payments")
	set(`"user"`, "user")
	admin.ok("{\"user\":\"ann\"}\n", "produce payments")

	// Anyone who may write the dead-letter topic can forge a letter, so write permission must not skip the redaction.
	const replay = "dead-letter replay dead --to payments --range"
	support := admin.as("support")
	admin.ok("", "acl grant support --operation read --topic dead")
	admin.ok("", "acl grant support --operation write --topic payments")
	support.expect(exit.Rejected, "lacks the permission alter", "", replay, "0:0")
	support.expect(exit.Rejected, "lacks the permission alter", "", replay, "0:0", "--from-stage", "2")
	admin.expect(exit.OK, "1 stored", "", replay, "0:0")

	set(`"user","card"`, "user")
	admin.expect(exit.Rejected, "--from-stage", "", replay, "0:1")
	admin.expect(exit.Usage, "--from-stage", "", replay, "0:1", "--from-stage=-1")
	admin.expect(exit.OK, "1 stored", "", replay, "0:1", "--from-stage", "1")
	got := strings.Fields(admin.ok("", "consume payments"))
	if len(got) != 3 || got[1] != got[0] || got[2] != got[0] || strings.Contains(got[0], `"ann"`) {
		t.Errorf("want one pseudonym three times: %q", got)
	}
}

func TestReplayResumesAfterALostResponse(t *testing.T) {
	must(t, "", "topic", "create", "resumed")
	must(t, "", "topic", "create", "resumed-dead", "-p", "2")
	for p := range 2 {
		must(t, fmt.Sprintln(p), "produce", "resumed-dead", "--partition", fmt.Sprint(p),
			"--header", "wasmill.queue=q", "--header", "wasmill.topic=resumed")
	}
	target, err := url.Parse(server)
	noError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	losing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/partitions/1/") {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			http.Error(w, "response lost", http.StatusNotImplemented)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer losing.Close()

	command := []string{"dead-letter", "replay", "resumed-dead", "--to", "resumed"}
	stopped := at(t, losing.URL, "", append(command, "--json")...)
	var report deadletters.ReplayReport
	noError(t, json.Unmarshal([]byte(stopped.out), &report))
	if stopped.code != exit.Partial || report.Counts["stored"] != 1 || report.Remaining != "1:0-0" {
		t.Fatalf("stopped replay: %+v", stopped)
	}
	if out := must(t, "", append(command, "--id", report.ID, "--range", report.Remaining)...); out != "1 duplicate\n" {
		t.Errorf("resumed replay: %q", out)
	}
	if got := must(t, "", "consume", "resumed"); got != "0\n1\n" {
		t.Errorf("the destination has %q", got)
	}
}
