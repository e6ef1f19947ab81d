package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// searchCLI runs consume --where, and returns the sorted matches and the report.
func searchCLI(t *testing.T, b *harness.Broker, name, where string, more ...string) (matches []string, report string) {
	t.Helper()
	r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, append([]string{"consume", name, "--where", where}, more...)...)
	if r.Code != 0 {
		t.Fatalf("search for %s: %s", where, r.Stderr)
	}
	return slices.Sorted(slices.Values(strings.Fields(r.Stdout))), r.Stderr
}

func wantMatches(t *testing.T, b *harness.Broker, name, where, want, report string, more ...string) {
	t.Helper()
	got, said := searchCLI(t, b, name, where, more...)
	if strings.Join(got, " ") != want || !strings.Contains(said, report) {
		t.Errorf("%s %q: got %q and %q, want %q and %q", where, more, got, said, want, report)
	}
}

// produceNumbers writes {"n":0} to {"n":199} in batches of 20, which alternate between two partitions. n is also the time in seconds.
func produceNumbers(t *testing.T, c *client.Client) {
	topic(t, c, "numbers", 2)
	codecs := []record.Codec{record.CodecNone, record.CodecGzip, record.CodecZstd, record.CodecLZ4, record.CodecSnappy}
	for i := range 10 {
		var records []record.Record
		for n := 20 * i; n < 20*i+20; n++ {
			records = append(records, record.Record{Timestamp: int64(n) * 1000, Value: fmt.Appendf(nil, `{"n":%d}`, n)})
		}
		o := sequence(must(c.AllocateProducerID(deadline(t)))(t), 0)
		o.Codec = codecs[i%len(codecs)]
		produceBatch(t, c, "numbers", int32(i%2), recordtest.Build(t, o, records...))
	}
}

func TestSearchSaysHowFarItGot(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	produceNumbers(t, c)
	const some = "value.n in [7, 25, 47, 199]"
	const all = `{"n":199} {"n":25} {"n":47} {"n":7}`
	wantMatches(t, b, "numbers", some, all, "Searched 200 records; 4 matched. Reached the end, at --offset 0:100,1:100\n")
	wantMatches(t, b, "numbers", some, all, "Searched 200 records", "--max-bytes", "1")
	wantMatches(t, b, "numbers", some, `{"n":25} {"n":7}`, "Searched 20 records", "--until", "10")
	wantMatches(t, b, "numbers", some, `{"n":25}`, "Searched 192 records; 1 matched. Reached the end, at --offset 0:100,1:100",
		"--from", "1970-01-01T00:00:08Z", "--until", "1970-01-01T00:00:47Z")
	wantMatches(t, b, "numbers", some, `{"n":199} {"n":47}`, "2 matched", "--tail", "2")
	wantMatches(t, b, "numbers", some, `{"n":199} {"n":25}`, "Searched 100 records", "--module", "filter", "--module-config",
		`{"keep":"partition == 1"}`)

	var found, from []string
	for range 5 {
		matches, report := searchCLI(t, b, "numbers", some, append(from, "--count", "1")...)
		found, from = append(found, matches...), strings.Fields(regexp.MustCompile(`--offset \S+`).FindString(report))
	}
	if slices.Sort(found); strings.Join(found, " ") != all {
		t.Errorf("the continued searches found %q", found)
	}

	p := harness.Begin(t, []string{"WASMILL_SERVER=" + b.URL}, "consume", "numbers", "--follow", "--where", "value.n > 198")
	produce(t, c, "numbers", 0, `{"n":1}`, `{"n":200}`)
	harness.Eventually(t, patience, func(context.Context) error {
		if len(strings.Fields(p.Stdout())) < 2 {
			return fmt.Errorf("the matches so far are %q", p.Stdout())
		}
		return nil
	})
	p.Signal(t, syscall.SIGINT)
	wantText(t, p.Result(t).Stderr, "Searched 202 records; 2 matched. Not finished; continue with --offset 0:102,1:100")

	if said := cliFailure(t, b, "consume", "numbers", "--where", "value.n >"); strings.Count(said, "the condition is invalid") != 1 {
		t.Errorf("an invalid condition: %s", said)
	}
	wantText(t, cliFailure(t, b, "consume", "numbers", "--where", ""), "--where needs a condition")
	wantText(t, cliFailure(t, b, "consume", "numbers", "--where", some, "--group", "g"), "--group excludes --where")
}

func TestSearchCountsAcrossARecreatedTopic(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "t", 1)
	produce(t, c, "t", 0, "old")
	wantMatches(t, b, "t", "value exists", "old", "Searched 1 record; 1 matched")
	p := harness.Begin(t, []string{"WASMILL_SERVER=" + b.URL}, "consume", "t", "--follow", "--where", "value exists", "--count", "3")
	produce(t, c, "t", 0, "last")
	harness.Eventually(t, patience, func(context.Context) error {
		if !strings.Contains(p.Stdout(), "last") {
			return fmt.Errorf("the matches so far are %q", p.Stdout())
		}
		return nil
	})
	p.Signal(t, syscall.SIGSTOP) // the command would wait only briefly for the new topic
	cliOutput(t, b, "topic", "delete", "t")
	topic(t, c, "t", 1)
	produce(t, c, "t", 0, "new")
	p.Signal(t, syscall.SIGCONT)
	wantText(t, p.Result(t).Stderr, "Searched 3 records; 3 matched. Not finished; continue with --offset 0:1")
}

func TestSearchInEveryFormat(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "users", 1)
	for _, name := range []string{"avro", "json", "proto"} {
		must(registryOf(t, b).CreateSchema(deadline(t), name, userSchemas[name]))(t)
		cliOutput(t, b, "produce", "users", "--key", name, "--value-subject", name, "-f", inputFile(t, `{"id":1,"mail":"a"}`, `{"id":2,"mail":"b"}`))
	}
	produce(t, c, "users", 0, "text=no JSON", `plain={"id":2,"mail":"b"}`, "unknown=\x00\x00\x00\x01\x00\x02", "empty=")
	putRow(t, kafkaClient(t, b), []byte("deleted"), nil)
	k := transactor(t, b)
	writeTransaction(t, k, "users", kgo.TryAbort, `aborted={"id":2,"mail":"b"}`)
	writeTransaction(t, k, "users", kgo.TryCommit, `committed={"id":2,"mail":"b"}`)

	keys := []string{"--format", `%k\n`}
	wantMatches(t, b, "users", "value.mail == 'b'", "avro committed json plain proto",
		"could not be evaluated for 3 of the records, such as partition 0, offset 6: ", keys...)
	wantMatches(t, b, "users", "key in ['text', 'unknown', 'deleted']", "deleted text unknown", "Searched 12 records; 3 matched", keys...)
	wantMatches(t, b, "users", "value == null", "deleted", "1 matched", keys...)
	stored := strings.Fields(cliOutput(t, b, "consume", "users", "--format", "json", "--key", "avro"))
	wantMatches(t, b, "users", "key == 'avro' and value.id == 2", stored[1], "1 matched", "--format", "json")
	if modules := must(c.Modules(deadline(t)))(t); len(modules) > 0 {
		t.Errorf("a search has stored %v", modules)
	}
}

func TestSearchOverHTTP(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	produceNumbers(t, c)
	const one, whole = "/v1/topics/numbers/partitions/0/records?", "/v1/topics/numbers/records?"
	where := "where=" + url.QueryEscape("value.n >= 10")
	page := call(t, b, http.MethodGet, one+where+"&offset=5&limit=2", nil)
	wantText(t, string(page.Body), `"search":{"from":5,"end":100,"searched":7,"unevaluated":0}`)
	wantText(t, string(page.Body), `"next_offset":12}`)
	topic(t, c, "copy", 1)
	if a := call(t, b, http.MethodPost, "/v1/topics/copy/records", page.Body, "Content-Type", typeJSON); a.Status != http.StatusOK {
		t.Errorf("the response is no produce body: %s", a.Body)
	}
	wantStored(t, c, "copy", `{"n":10}`, `{"n":11}`)

	var got struct {
		Next       string
		Partitions []struct{ Search client.SearchProgress }
	}
	must(0, json.Unmarshal(call(t, b, http.MethodGet, whole+where+"&limit=2", nil).Body, &got))(t)
	if got.Next != "0:12,1:0" || got.Partitions[0].Search.Searched != 12 || got.Partitions[1].Search.Searched != 0 {
		t.Errorf("a page of the whole topic: %+v", got)
	}

	res := must(c.Fetch(deadline(t), client.FetchRequest{Where: "value.n < 0", Partitions: []client.FetchFrom{
		{Topic: "numbers", MaxBytes: 1}, {Topic: "numbers", Offset: 999},
	}}))(t)
	defer res.Release()
	if p := res.Partitions[0]; len(p.Batches) > 0 || p.NextOffset != 20 || p.Search.Searched != 20 || res.Partitions[1].Error == nil {
		t.Errorf("a fetch of one batch without matches: %+v", res.Partitions)
	}

	for path, says := range map[string]string{
		one + "where=": "where is empty", one + "until=3": "add where", one + where + "&until=0:3": "until is",
		one + where + "&follow": "stream", whole + where + "&follow": "stream", whole + where + "&until=3": "one partition",
		one + "where=value.n": "the condition is invalid", one + "where=" + strings.Repeat("x", 4097): "shorten",
		one + "where=" + strings.Repeat("(", 4000): "the condition is invalid",
	} {
		refusal{code: errcode.InvalidRequest, says: []string{says}}.expect(t, call(t, b, http.MethodGet, path, nil))
	}
}

type viewReader struct {
	*client.Client
	get func(path string) answer // without retries
}

// securedReader starts a broker with authentication, and returns the admin's client, the admin's command line, and a client that
// may read only the view "public".
func securedReader(t *testing.T) (admin *client.Client, cli func(...string), reader viewReader) {
	const token = "0123456789abcdefghijklmnopqrstuvwxyz"
	b := harness.Start(t, harness.Options{Args: []string{"--auth=on"}, Env: []string{"WASMILL_ADMIN_TOKEN=" + token}})
	cli = func(args ...string) {
		t.Helper()
		if r := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL, "WASMILL_TOKEN=" + token}, args...); r.Code != 0 {
			t.Fatalf("wasmill %q: %s", args, r.Stderr)
		}
	}
	admin = b.ClientWith(t, client.Options{Token: token})
	cli("acl", "grant", "reader", "--operation", "read", "--view", "public")
	own := must(client.NewSecurity(admin).CreateToken(deadline(t), client.TokenSpec{Principal: "User:reader"}))(t)
	return admin, cli, viewReader{b.ClientWith(t, client.Options{Token: own.Token}), func(path string) answer {
		return call(t, b, http.MethodGet, path, nil, "Authorization", "Bearer "+own.Token)
	}}
}

func TestSearchObeysViewsAndQuotas(t *testing.T) {
	t.Parallel()
	admin, cli, reader := securedReader(t)
	topic(t, admin, "users", 1)
	produce(t, admin, "users", 0, `{"id":1,"mail":"a@x.org"}`, `{"id":2,"mail":"b@x.org"}`)
	cli("view", "create", "public", "--topic", "users", "-s", `filter,config={"keep":"value.id == 1"}`, "-s", `redact,config={"mask":["mail"]}`)
	for where, want := range map[string]bool{"value.mail == 'a@x.org'": false, "value.id == 2": false, "value.mail == '[redacted]'": true} {
		res := must(reader.FetchPartition(deadline(t), client.PartitionFetch{Topic: "public", Where: where}))(t)
		if p := res.Partitions[0]; len(p.Batches) > 0 != want || p.Search.Searched != 1 || strings.Contains(string(p.Batches), "x.org") {
			t.Errorf("%s: %q after %+v", where, p.Batches, p.Search)
		}
		res.Release()
	}
	if _, err := reader.FetchPartition(deadline(t), client.PartitionFetch{Topic: "users", Where: "value exists"}); !client.IsCode(err, errcode.TopicAuthorizationFailed) {
		t.Errorf("a search in the view's topic: %v", err)
	}

	cli("acl", "grant", "reader", "--operation", "read", "--topic", "users")
	cli("quota", "set", "reader", "--fuel", "1")
	must(reader.FetchPartition(deadline(t), client.PartitionFetch{Topic: "users", Where: "value.id == 3"}))(t).Release()
	refusal{code: errcode.ThrottlingQuotaExceeded}.expect(t, reader.get("/v1/topics/users/records?where=value.id==3"))
}
