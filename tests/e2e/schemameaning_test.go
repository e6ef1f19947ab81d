package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestLateRecordsKeepTheirSchema(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	id := typedTopic(t, b, "sales", userSchema(""))
	typedTopic(t, b, "late", userSchema(""))
	topic(t, c, "totals", 1)
	cliOutput(t, b, "module", "push", "--builtin", "aggregate")
	cliOutput(t, b, "derive", "create", "totals", "--topic", "sales", "--output", "totals", "--stage",
		`aggregate,decode=true,config={"by":"value.mail","size":"1m","grace":"0s","late":"route","late_topic":"late"}`)
	value := avroUser(t, id, 1, "a@x.org")
	start := time.Now().Add(-time.Hour).Truncate(time.Minute).UnixMilli()
	var lines []string
	for _, at := range []int64{0, 70_000, 1000} {
		lines = append(lines, string(must(json.Marshal(map[string]any{"value_b64": []byte(value), "timestamp": start + at}))(t)))
	}
	cliOutput(t, b, "produce", "sales", "--format", "ndjson", "--file", inputFile(t, lines...))
	awaitEnd(t, c, "late", 0, 1)
	awaitEnd(t, c, "totals", 0, 1)
	if late := values(rows(t, c, "late", 0)); !slices.Equal(late, []string{value}) {
		t.Errorf("the late topic has %q", late)
	}
	wantText(t, values(rows(t, c, "totals", 0))[0], `"count":1`)
}

// descriptorOf returns what Confluent's Python serializer registers for a .proto file.
func descriptorOf(t *testing.T, text string) string {
	sources := protocompile.SourceAccessorFromMap(map[string]string{"events.proto": text})
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: sources}}
	file := must(compiler.Compile(deadline(t), "events.proto"))(t)[0]
	return base64.StdEncoding.EncodeToString(must(proto.Marshal(protodesc.ToFileDescriptorProto(file)))(t))
}

func TestRegisteringADescriptorRepairsItsText(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	r, ctx := registryOf(t, b), deadline(t)
	const (
		tags     = "  map<string, string> tags = 1;\n"
		messages = "  message Signup {\n    string mail = 1;\n  }\n  message Login {\n    string user = 1;\n  }\n"
		file     = "syntax = \"proto3\";\nmessage Events {\n%s%s}\n"
	)
	register := func(subject, text string) int {
		return must(r.CreateSchema(ctx, subject, sr.Schema{Type: sr.TypeProtobuf, Schema: text}))(t).ID
	}
	id := typedTopic(t, b, "events", sr.Schema{Type: sr.TypeProtobuf, Schema: fmt.Sprintf(file, tags, messages)}) // as 31df039f printed it
	produce(t, b.Client(t), "events", 0, "\x00\x00\x00\x00"+string(rune(id))+"\x04\x00\x02\x0a\x01a")
	wantText(t, cliFailure(t, b, "consume", "events", "--decode"), "register the schema again")

	// A derivation waits for the repair. Its default policy would drop a record that failed.
	c := b.Client(t)
	topic(t, c, "masked", 1)
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "derive", "create", "mask", "--topic", "events", "--output", "masked", "--stage",
		`redact,decode=true,config={"mask":["user"]}`)
	awaitLog(t, b, "register the schema again")

	descriptor := descriptorOf(t, fmt.Sprintf(file, messages, tags))
	if again := register("events-value", descriptor); again != id {
		t.Errorf("id %d has become %d", id, again)
	}
	wantText(t, cliOutput(t, b, "consume", "events"), `{"user":"a"}`)
	awaitEnd(t, c, "masked", 0, 1)
	wantText(t, cliOutput(t, b, "consume", "masked"), `{"user":"[redacted]"}`)

	const explicit = `syntax = "proto3"; message M { repeated TagsEntry tags = 1;
		message TagsEntry { option map_entry = true; string key = 1; string value = 2; } }`
	if got := must(r.SchemaByID(ctx, register("java", explicit)))(t).Schema; got != explicit {
		t.Errorf("a registered text is served as %s", got)
	}
}
