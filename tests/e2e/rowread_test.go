package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func compactedUsers(t *testing.T, c *client.Client, partitions int32) {
	harness.CreateTopic(t, c, client.TopicSpec{Name: "users", Partitions: partitions, Config: map[string]string{"cleanup.policy": "compact"}})
}

// wantRowOf expects no row if want is empty.
func wantRowOf(t *testing.T, c *client.Client, name, key, want string) {
	t.Helper()
	row, err := c.Tables().Row(deadline(t), name, []byte(key))
	if want == "" && !client.IsCode(err, errcode.UnknownRow) || want != "" && (err != nil || string(row.Value) != want) {
		t.Errorf("row %q of %s: %+v, %v; want %q", key, name, row, err, want)
	}
}

func TestRowIsReadByKey(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	compactedUsers(t, c, 4)
	for i, key := range []string{"a/../b", "", "\x00\xff%2f", "1+1 & ?#", "."} {
		wantRowOf(t, c, "users", key, "")
		produce(t, c, "users", int32(i%3), "other=0", key+"=old", key+"=new", "other=1") // not the partitioner's choice
		wantRowOf(t, c, "users", key, "new")
	}
	wantText(t, cliOutput(t, b, "table", "row", "users", "--base64", "AP8lMmY="), "new\n")
	wantText(t, cliOutput(t, b, "table", "row", "users", "a/../b", "--json"), `"offset":2`)

	k, registry := kafkaClient(t, b), registryOf(t, b)
	keyID := must(registry.CreateSchema(deadline(t), "users-key", sr.Schema{Schema: `"long"`}))(t).ID
	key := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(keyID)), 0x0e)
	value := avroUser(t, must(registry.CreateSchema(deadline(t), "users-value", userSchema("")))(t).ID, 7, "a@x.org")
	putRow(t, k, key, []byte(value))
	for _, spelling := range []string{"7", `"7"`, `{"id":7.0}`, string(key)} {
		wantRowOf(t, c, "users", spelling, value)
	}
	wantText(t, cliOutput(t, b, "table", "row", "users", "7"), `{"id":7,"mail":"a@x.org"}`)
	putRow(t, k, key, nil)
	wantText(t, cliFailure(t, b, "table", "row", "users", "7"), "no row")

	produce(t, c, "users", 3, "x=0", "y=0", "z=0", ".=moved") // with the greatest timestamp
	wantRowOf(t, c, "users", ".", "moved")
	must(c.DeleteRecords(deadline(t), "users", 2, "4"))(t)
	wantRowOf(t, c, "users", "\x00\xff%2f", "")
	cliOutput(t, b, "topic", "delete", "users")
	compactedUsers(t, c, 1)
	produce(t, c, "users", 0, "x=0", "y=1", "z=2")
	wantRowOf(t, c, "users", "a/../b", "")

	topic(t, c, "events", 1)
	for path, want := range map[string]errcode.Code{
		"users/row": errcode.InvalidRequest, "users/row?key=a&key=b": errcode.InvalidRequest, "users/row?key=a": errcode.UnknownRow,
		"events/row?key=a": errcode.InvalidRequest, "nothing/row?key=a": errcode.UnknownTopicOrPartition,
	} {
		refusal{code: want}.expect(t, call(t, b, http.MethodGet, "/v1/tables/"+path, nil))
	}
}

func TestRowIsCommitted(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, k := b.Client(t), transactor(t, b)
	compactedUsers(t, c, 1)
	writeTransaction(t, k, "users", kgo.TryCommit, "a=committed")
	writeTransaction(t, k, "users", kgo.TryAbort, "a=aborted", "b=aborted")
	wantRowOf(t, c, "users", "a", "committed")
	wantRowOf(t, c, "users", "b", "")

	must(0, k.BeginTransaction())(t)
	putRow(t, k, []byte("a"), []byte("open"))
	produce(t, c, "users", 0, "b=acknowledged")
	hidden := call(t, b, http.MethodGet, "/v1/tables/users/row?key=b", nil)
	refusal{code: errcode.TableUnavailable, says: []string{"open transaction"}}.expect(t, hidden)
	must(0, k.EndTransaction(deadline(t), kgo.TryAbort))(t)
	wantRowOf(t, c, "users", "a", "committed")
	wantRowOf(t, c, "users", "b", "acknowledged")
}

func TestRowObeysViews(t *testing.T) {
	t.Parallel()
	admin, cli, reader := securedReader(t)
	compactedUsers(t, admin, 1)
	produce(t, admin, "users", 0, `bob={"id":1,"mail":"b@x.org"}`, `bob={"id":2,"mail":"b@x.org"}`, `ann={"id":1,"mail":"a@x.org"}`)
	cli("view", "create", "public", "--topic", "users", "--hidden-rows", "omit",
		"-s", `filter,config={"keep":"value.id == 1"}`, "-s", `redact,config={"mask":["mail"]}`)
	wantRowOf(t, reader.Client, "public", "ann", `{"id":1,"mail":"[redacted]"}`)
	_, dropped := reader.Tables().Row(deadline(t), "public", []byte("bob"))
	_, absent := reader.Tables().Row(deadline(t), "public", []byte("eve"))
	if !client.IsCode(dropped, errcode.UnknownRow) || dropped.Error() != absent.Error() {
		t.Errorf("a dropped row: %v; an absent one: %v", dropped, absent)
	}
	if _, err := reader.Tables().Row(deadline(t), "users", []byte("ann")); !client.IsCode(err, errcode.TopicAuthorizationFailed) {
		t.Errorf("a row of the view's topic: %v", err)
	}

	pushPlugins(t, admin, "compute")
	for _, stage := range []string{`rekey,config={"fields":["id"]}`, `compute,config={"key":"value.id"}`} {
		cli("view", "set", "public", "--topic", "users", "-s", stage)
		for _, key := range []string{"ann", "1", "eve"} {
			if _, err := reader.Tables().Row(deadline(t), "public", []byte(key)); !client.IsCode(err, errcode.InvalidRequest) {
				t.Errorf("row %s of a view with %s: %v", key, stage, err)
			}
		}
	}
	script := filepath.Join(t.TempDir(), "mask.js")
	const maskKey = `export function transform(r, out) { r.json().id == 1 ? out.emit({key: "***", value: r.json()}) : out.keep(); }`
	must(0, os.WriteFile(script, []byte(maskKey), 0o600))(t)
	cli("module", "push", script)
	cli("view", "set", "public", "--topic", "users", "-s", "mask")
	wantText(t, string(raw(t, reader.Client, "public", 0)), "***")
	wantRowOf(t, reader.Client, "public", "ann", "")
	wantRowOf(t, reader.Client, "public", "bob", `{"id":2,"mail":"b@x.org"}`)

	produce(t, admin, "users", 0, `large={"id":2,"text":"`+strings.Repeat("x", 10_000)+`"}`)
	cli("quota", "set", "reader", "--fetch-bytes", "1")
	wantText(t, string(reader.get("/v1/tables/public/row?key=large").Body), "xxx")
	refusal{code: errcode.ThrottlingQuotaExceeded}.expect(t, reader.get("/v1/tables/public/row?key=large"))
}

func TestRowDoesNotLoadALargeTable(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	compactedUsers(t, c, 8) // no segment fills up, so none is compacted
	filler := recordtest.Build(t, record.BuilderOptions{}, record.Record{Key: []byte("k"), Value: bytes.Repeat([]byte("v"), 1_000_000)})
	for i := range int32(272) {
		produceBatch(t, c, "users", i%8, filler)
	}
	produce(t, c, "users", 0, "ann=1")
	wantText(t, cliFailure(t, b, "table", "row", "users", "ann"), "exceeds 256 MiB")
	cliOutput(t, b, "view", "create", "keep", "--topic", "users", "-s", "pass,tables=users")
	row := retried(t, func(ctx context.Context) (*client.ConsumedRecord, error) {
		return c.Tables().Row(ctx, "users", []byte("ann"))
	})
	wantText(t, string(row.Value), "1")
}

func TestEveryBrokerFindsRecordsAndRows(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	brokers := startCluster(t, 3)
	c := brokers[0].Client(t)
	compactedUsers(t, c, 3)
	cliOutput(t, brokers[0], "view", "create", "public", "--topic", "users", "-s", `redact,config={"mask":["mail"]}`)
	get := func(b *harness.Broker, path string) string { // a client would turn to the leader
		return retried(t, func(context.Context) (string, error) {
			a := call(t, b, http.MethodGet, path, nil)
			if a.Status == http.StatusServiceUnavailable {
				return "", fmt.Errorf("%s", a.Body)
			}
			return string(a.Body), nil
		})
	}
	for n := range 27 {
		key, asked := fmt.Sprint("k", n%3), brokers[n/3%3]
		produceIdempotent(t, c, "users", int32(n%3), fmt.Sprintf(`%s={"n":%d,"mail":"x"}`, key, n))
		wantText(t, get(asked, "/v1/tables/public/row?key="+key), fmt.Sprintf(`{"n":%d,"mail":"[redacted]"}`, n))
	}
	for _, b := range brokers {
		harness.Eventually(t, patience, func(context.Context) error { // a page may end early
			page := get(b, "/v1/topics/public/records?where=value.n>23")
			if strings.Count(page, "[redacted]") != 3 || strings.Count(page, `"searched":9`) != 3 {
				return fmt.Errorf("the search returns %s", page)
			}
			return nil
		})
	}
}
