package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/sdk"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestDeclaredFields runs a stateful Go module and a stateless one on JSON, Avro and Protobuf.
func TestDeclaredFields(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest in Go")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, dir := b.Client(t), t.TempDir()
	must(0, sdk.BuildGo(deadline(t), "testdata/typed", filepath.Join(dir, "visits.wasm")))(t)
	must(0, os.WriteFile(filepath.Join(dir, "next.wasm"), wasmtest.Declared(`{"fields":[{"name":"ID","fold":true,"type":"i64"}]}`), 0o600))(t)
	for _, name := range []string{"visits", "next"} {
		cliOutput(t, b, "module", "push", filepath.Join(dir, name+".wasm"))
	}
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	register := func(subject string, s sr.Schema) int {
		return must(registryOf(t, b).CreateSchema(deadline(t), subject, s))(t).ID
	}
	avroID := register("avro-value", userSchema(""))
	protoID := register("proto-value", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message User { int64 id = 1; string mail = 2; }`})
	formats := map[string]func(id int64, mail string) string{
		"json": func(id int64, mail string) string { return fmt.Sprintf(`{"id": %d, "mail": %q, "n": 1.0}`, id, mail) },
		"avro": func(id int64, mail string) string { return avroUser(t, avroID, id, mail) },
		"proto": func(id int64, mail string) string {
			return string([]byte{0, 0, 0, 0, byte(protoID), 0, 1 << 3, byte(id), 2<<3 | 2, byte(len(mail))}) + mail
		},
	}
	for name, value := range formats {
		decode := fmt.Sprintf(",decode=%t", name != "json")
		topic(t, c, name, 1)
		topic(t, c, name+"-out", 1)
		cliOutput(t, b, "pipeline", "set", name, "--stage", "next"+decode)
		cliOutput(t, b, "view", "create", name+"-view", "--topic", name,
			"--stage", "next"+decode, "--stage", `redact`+decode+`,config={"mask":["mail"]}`, "--stage", "next"+decode)
		cliOutput(t, b, "derive", "create", name, "--topic", name, "--output", name+"-out", "--stage", "visits"+decode)
		for _, key := range []string{"+", "=", "i"} {
			produceKeyed(t, c, name, key, []byte(value(5, "a@x.org")))
		}
		produceKeyed(t, c, name, "k", nil)
		if got := values(rows(t, c, name, 0)); !slices.Equal(got, []string{value(6, "a@x.org"), value(5, "a@x.org"), value(5, "a@x.org"), ""}) {
			t.Errorf("%s has %q", name, got)
		}
		if got := cliOutput(t, b, "consume", name+"-view"); !strings.Contains(strings.ReplaceAll(got, " ", ""), `{"id":8,"mail":"[redacted]"`) {
			t.Errorf("the view of %s has %s", name, got)
		}
		awaitEnd(t, c, name+"-out", 0, 5)
		want := []string{value(6, "visit 1"), `{"Mail":"timer"}`, value(5, "visit 2"), value(5, "visit 3"), ""}
		if got := values(rows(t, c, name+"-out", 0)); !slices.Equal(got, want) {
			t.Errorf("the derivation of %s has %q, want %q", name, got, want)
		}
	}
}

func produceKeyed(t *testing.T, c *client.Client, topicName, key string, value []byte) {
	t.Helper()
	one := record.Record{Key: []byte(key), Value: value, Timestamp: time.Now().UnixMilli()}
	produceBatch(t, c, topicName, 0, recordtest.Build(t, record.BuilderOptions{}, one))
}
