package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/logs"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestExitCodes(t *testing.T) {
	refusal := func(code errcode.Code) error {
		info := code.Info()
		return fmt.Errorf("op: %w", &client.Error{Code: code, Name: info.Name, Status: info.HTTPStatus, Retriable: info.Retriable})
	}
	for _, tc := range []struct {
		err  error
		want int
	}{
		{nil, exit.OK},
		{errors.New("x"), exit.Failure},
		{exit.UsageError(errors.New("x"), ""), exit.Usage},
		{fmt.Errorf("a: %w", os.ErrNotExist), exit.NotFound},
		{refusal(errcode.UnknownTopicOrPartition), exit.NotFound},
		{refusal(errcode.UnknownModule), exit.NotFound},
		{refusal(errcode.InvalidTopic), exit.Refused},
		{refusal(errcode.TopicAlreadyExists), exit.Refused},
		{refusal(errcode.InvalidModule), exit.Refused},
		{refusal(errcode.OffsetOutOfRange), exit.Refused},
		{refusal(errcode.Overloaded), exit.Unavailable},
		{refusal(errcode.DiskFull), exit.Unavailable},
		{refusal(errcode.StorageFailed), exit.Unavailable},
		{refusal(errcode.RequestTimedOut), exit.Unavailable},
		{refusal(errcode.Unknown), exit.Failure},
		{refusal(errcode.InvalidRecord), exit.Rejected},
		{&client.Error{Code: errcode.UnknownTopicOrPartition}, exit.NotFound}, // inside of an answer: no status
		{fmt.Errorf("%w: 3", exit.ErrRejected), exit.Rejected},
		{&client.ConnError{Err: errors.New("refused")}, exit.Unavailable},
		{context.DeadlineExceeded, exit.Unavailable},
		{errors.Join(nil, exit.Hinted(refusal(errcode.UnknownView), "h")), exit.NotFound},
		{logs.ErrDamaged, exit.Failure},
	} {
		if got := exit.Code(tc.err); got != tc.want {
			t.Errorf("%v: exit %d, want %d", tc.err, got, tc.want)
		}
	}
}

// Every code of the error table has an exit code that follows from what it means.
func TestEveryErrorCodeHasItsExitCode(t *testing.T) {
	for _, info := range errcode.Table() {
		got := exit.Code(&client.Error{Code: info.Code, Status: info.HTTPStatus, Retriable: info.Retriable})
		switch {
		case info.Retriable && got != exit.Unavailable,
			info.HTTPStatus == 404 && got != exit.NotFound,
			!info.Retriable && info.HTTPStatus/100 == 4 && info.HTTPStatus != 404 && got != exit.Refused && got != exit.Rejected:
			t.Errorf("%s: exit %d", info.Name, got)
		}
	}
}

func TestFailuresSayWhatToDo(t *testing.T) {
	closed := "http://" + peertest.FreeAddress(t)
	block := make(chan struct{})
	silent := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-block }))
	defer silent.Close()
	defer close(block)
	foreign := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }))
	defer foreign.Close()

	for _, tc := range []struct {
		name, server, stdin, args string
		code                      int
		want                      string
	}{
		{"no broker", closed, "", "topic list", exit.Unavailable, "wasmill serve"},
		{"no answer", silent.URL, "", "topic list --timeout 10ms", exit.Unavailable, "--timeout"},
		{"not a broker", foreign.URL, "", "topic list", exit.Failure, "is a Wasmill broker"},
		{"bad address", "ftp://x", "", "topic list", exit.Usage, "WASMILL_SERVER"},
		{"no such topic", server, "", "consume nowhere", exit.NotFound, "topic create"},
		{"produce to no topic", server, "x\n", "produce nowhere", exit.NotFound, "topic create"},
		{"bad topic name", server, "", "topic create a/b", exit.Refused, "INVALID_TOPIC"},
		{"unknown config", server, "", "topic create exit-a -c nonsense=1", exit.Refused, "nonsense"},
		{"unknown flag", server, "", "topic create a --nope", exit.Usage, "topic create --help"},
		{"bad flag value", server, "", "topic create a -p many", exit.Usage, "many"},
		{"too many arguments", server, "", "topic describe a b", exit.Usage, `unexpected argument "b"`},
		{"nothing to alter", server, "", "topic alter a", exit.Usage, "--partitions"},
		{"bad pair", server, "", "topic create a -c x", exit.Usage, "KEY=VALUE"},
		{"bad format", server, "", "consume a --format xml", exit.Usage, "one of value"},
		{"bad produce format", server, "", "produce a --format xml", exit.Usage, "one of lines"},
		{"bad codec", server, "", "produce a --compression zip", exit.Usage, "zstd"},
		{"bad start", server, "", "consume a --from soon -p 0", exit.Usage, "earliest"},
		{"two starts", server, "", "consume a --from latest -o 1", exit.Usage, "mutually exclusive"},
		{"two ends", server, "", "consume a --follow --until-end", exit.Usage, "cannot be combined"},
		{"missing input", server, "", "produce a -f /does/not/exist", exit.Usage, "no such file"},
		{"no stages", server, "", "pipeline set a", exit.Usage, "--stage"},
		{"bad stage", server, "", "pipeline set a -s m,bogus=1", exit.Usage, "bogus"},
		{"bad stage config", server, "", "pipeline set a -s m,config={", exit.Usage, "not JSON"},
		{"nothing to push", server, "", "module push", exit.Usage, "--builtin"},
		{"unknown plugin", server, "", "module push --builtin nonesuch", exit.Usage, "there are redact"},
		{"missing module", server, "", "module push /does/not/exist.wasm", exit.Usage, "plugin new"},
		{"bad version", server, "", "module get m@x", exit.Usage, "version"},
		{"view without topic", server, "", "view create v -s m", exit.Usage, "--topic"},
		{"unknown language", server, "", "plugin new p --lang cobol", exit.Usage, "cobol"},
		{"no such log", server, "", "log dump t/0 --data /does/not/exist", exit.NotFound, "--data"},
		{"not a log", server, "", "log dump t", exit.Usage, "TOPIC/PARTITION"},
		{"bad mode", server, "", "bench --mode x", exit.Usage, "produce, fetch, both"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := at(t, tc.server, tc.stdin, strings.Fields(tc.args)...)
			if r.code != tc.code || !strings.Contains(r.err, tc.want) || r.out != "" {
				t.Errorf("exit %d, want %d with %q:\n%s%s", r.code, tc.code, tc.want, r.out, r.err)
			}
			r = at(t, tc.server, tc.stdin, append(strings.Fields(tc.args), "--json")...)
			if r.code != tc.code || !strings.HasPrefix(r.err, `{"error":{"exit_code":`) && !strings.Contains(r.err, "\n{\"error\"") {
				t.Errorf("with --json: exit %d\n%s", r.code, r.err)
			}
		})
	}
}

// A partition that is not there is told as one that is read would be.
func TestProduceToAPartitionThatIsNotThere(t *testing.T) {
	name := topic(t)
	for _, args := range [][]string{{"produce", name, "--format", "ndjson"}, {"produce", name, "--partition", "7"}, {"consume", name, "--partition", "7"}} {
		r := at(t, server, `{"value":1,"partition":7}`+"\n", args...)
		if r.code != exit.NotFound || !strings.Contains(r.err, "partitions 0 to 0") {
			t.Errorf("%q: exit %d: %s", args, r.code, r.err)
		}
	}
}

// headerOnly is the header of a record batch that says that 39 bytes follow it.
var headerOnly = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x58\x00\x00\x00\x00\x02" + strings.Repeat("\x00", 44)

// Bad input says where it is bad, and what came before it is delivered.
func TestBadInputNamesItsPlace(t *testing.T) {
	name := topic(t)
	for _, tc := range []struct{ stdin, args, want string }{
		{"k:v\nnothing\n", "--key-separator :", "line 2 has no key separator"},
		{`{"value":1}` + "\n{\n", "--format ndjson", "line 2, column 2: the text ends"},
		{`{"valeu":1}` + "\n", "--format ndjson", `no member "valeu"`},
		{`{"value":1} {}` + "\n", "--format ndjson", "the end of the line"},
		{`{"value":1,"partition":-4}` + "\n", "--format ndjson", "a non-negative integer"},
		{`{"value":1,"value_b64":"AA=="}` + "\n", "--format ndjson", "given twice"},
		{`{"value_b64":"?"}` + "\n", "--format ndjson", "not base64"},
		{`{"timestamp":"soon"}` + "\n", "--format ndjson", "timestamp"},
		{`{"headers":3}` + "\n", "--format ndjson", "headers"},
		{`[{"value":1}, oops]`, "--format json", "JSON at byte"},
		{`[{"value":1}`, "--format json", "unexpected end of JSON input"},
		{`{"recs":[]}`, "--format json", `no member "recs"`},
		{`{"records":[],"records":[]}`, "--format json", "two members"},
		{`{"records":{}}`, "--format json", "not an array"},
		{`{"value":1`, "--format json", "unexpected end of JSON input"},
		{`[{"value":1}] trailing`, "--format json", "JSON at byte 13, after record 0"},
		{`[{"value":1}]]`, "--format json", "JSON at byte"},
		{`3`, "--format json", "expected a record"},
		{"short\n" + strings.Repeat("x", 100) + "\n", "--max-record-bytes 50", "line 2 is longer than 50 bytes"},
		{strings.Repeat("x", 100), "--format raw --max-record-bytes 50", "longer than 50 bytes"},
		{"not batches at all, though long enough to hold the header of one", "--format batches", "batch 0: not a record batch"},
		{"short", "--format batches", "its header is truncated"},
		{headerOnly, "--format batches", "batch 0: cut short"},
	} {
		t.Run(tc.want, func(t *testing.T) {
			r := at(t, server, tc.stdin, append([]string{"produce", name}, strings.Fields(tc.args)...)...)
			code := exit.Failure
			if strings.Contains(r.out, " kept") { // what came before the fault
				code = exit.Partial
			}
			if r.code != code || !strings.Contains(r.err, tc.want) {
				t.Errorf("exit %d, want %d and %q in:\n%s", r.code, code, tc.want, r.err)
			}
		})
	}
	got := must(t, "", "consume", name, "--json", "-n", "1")
	if !strings.Contains(got, `"value":"v"`) {
		t.Errorf("the record before the fault is %s", got)
	}
}
