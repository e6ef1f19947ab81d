package e2e

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module/signature"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestRedactionFollowsARename(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	signed := must(signature.Sign(must(plugins.Module("pii"))(t), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))))(t)
	cliOutput(t, b, "module", "push", "scrub", inputFile(t, string(signed)))
	for name, renamed := range map[string]string{"avro": `"email","aliases":["mail"]`, "proto": "email"} {
		s := userSchemas[name]
		typedTopic(t, b, name, s)
		topic(t, c, name+"-out", 1)
		topic(t, c, name+"-in", 1)
		cliOutput(t, b, "pipeline", "set", name+"-in", "--stage", maskMail)
		createView := []string{"view", "create", name + "-view", "--topic", name, "--stage", `scrub,decode=true,config={"fields":["email"]}`}
		wantText(t, cliFailure(t, b, createView...), `mask "mail" instead`) // no version has the new name yet
		cliOutput(t, b, "derive", "create", name, "--topic", name, "--output", name+"-out", "--stage", maskMail)
		for _, field := range []string{"mail", "email"} {
			for _, to := range []string{name, name + "-in"} {
				cliOutput(t, b, "produce", to, "--value-subject", name+"-value", "--file", inputFile(t, `{"id":1,"`+field+`":"a@x.org"}`))
			}
			next := s
			next.Schema = strings.Replace(s.Schema, map[string]string{"avro": `"mail"`, "proto": "mail"}[name], renamed, 1)
			must(registryOf(t, b).CreateSchema(deadline(t), name+"-value", next))(t)
		}
		cliOutput(t, b, createView...)
		awaitEnd(t, c, name+"-out", 0, 2)
		for suffix, mask := range map[string]string{"-in": "[redacted]", "-out": "[redacted]", "-view": "[email]"} {
			wantText(t, cliOutput(t, b, "consume", name+suffix), fmt.Sprintf(`{"id":1,"mail":%q}`+"\n"+`{"id":1,"email":%[1]q}`, mask))
		}
	}
}

func TestADoubtfulRenameFailsUntilItIsExplained(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	register := func(messages string) {
		must(registryOf(t, b).CreateSchema(deadline(t), "events", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3";` + messages}))(t)
	}
	const signup, order = "message Signup{string mail=1;}", "message Order{string sku=1;}"
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "schema", "compatibility", "events", "--set", "NONE")
	register(signup)
	register(order)
	for _, name := range []string{"in", "raw", "out"} {
		topic(t, c, name, 1)
	}
	cliOutput(t, b, "pipeline", "set", "in", "--stage", maskMail)
	cliOutput(t, b, "derive", "create", "d", "--topic", "raw", "--output", "out", "--stage", maskMail)
	input := []string{"--value-subject", "events", "--file", inputFile(t, `{"sku":"A-17"}`)}
	wantText(t, cliFailure(t, b, append([]string{"produce", "in"}, input...)...), `field "sku" may be "mail"`)
	cliOutput(t, b, append([]string{"produce", "raw"}, input...)...)
	b.WaitLog(t, "declares both Signup and Order")
	register(signup + order)
	awaitEnd(t, c, "out", 0, 1)
	wantText(t, cliOutput(t, b, "consume", "out"), `{"sku":"A-17"}`)
}

// The stages see only the value that overrides the address, and find nothing to change.
func TestConcealingStagesRemoveOverriddenProtobufValues(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	id := typedTopic(t, b, "raw", sr.Schema{
		Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message User{oneof c{string mail=1; int32 pin=2;} string card=3; int32 n=4;}`,
	})
	framed := func(payload string) string { return string([]byte{0, 0, 0, 0, byte(id), 0}) + payload }
	const pin, masked, unordered = "\x10\x05", "\x1a\x0a[redacted]", "\x20\x01\x10\x05"
	input := []string{framed("\x0a\x07a@x.org" + pin), framed("\x1a\x07a@x.org" + masked), framed(unordered)}
	cleaned := []string{framed(pin), framed(masked), framed(unordered)}
	produce(t, c, "raw", 0, input...)
	for _, plugin := range []string{"redact", "pii", "compute", "project", "filter"} {
		cliOutput(t, b, "module", "push", "--builtin", plugin)
	}
	cliOutput(t, b, "module", "push", "own", inputFile(t, string(wasmtest.Identity())))
	const filter = `filter,decode=true,config={"keep":"value.n >= 0"}`
	for name, test := range map[string]struct{ stages, want []string }{
		"redact":  {[]string{maskMail}, cleaned},
		"same":    {[]string{strings.Replace(maskMail, "mail", "card", 1)}, []string{framed(masked + pin), framed(masked), framed(masked + "\x20\x01" + pin)}},
		"chain":   {[]string{filter, maskMail, filter}, cleaned},
		"pii":     {[]string{"pii,decode=true"}, cleaned},
		"compute": {[]string{`compute,decode=true,config={"remove":["mail"]}`}, cleaned},
		"project": {[]string{`project,decode=true,config={"fields":{"pin":"pin","card":"card","n":"n"}}`}, cleaned},
		"own":     {[]string{"own,decode=true"}, cleaned},
		"filter":  {[]string{filter}, input},
	} {
		var stages []string
		for _, stage := range test.stages {
			stages = append(stages, "--stage", stage)
		}
		topic(t, c, name+"-in", 1)
		topic(t, c, name+"-out", 1)
		cliOutput(t, b, append([]string{"pipeline", "set", name + "-in"}, stages...)...)
		cliOutput(t, b, append([]string{"view", "create", name + "-view", "--topic", "raw"}, stages...)...)
		cliOutput(t, b, append([]string{"derive", "create", name, "--topic", "raw", "--output", name + "-out"}, stages...)...)
		produce(t, c, name+"-in", 0, input...)
		awaitEnd(t, c, name+"-out", 0, int64(len(input)))
		for _, suffix := range []string{"-in", "-view", "-out"} {
			if got := values(rows(t, c, name+suffix, 0)); !slices.Equal(got, test.want) {
				t.Errorf("%s%s has %q, want %q", name, suffix, got, test.want)
			}
		}
	}
}

func TestMapKeyOfTheWrongWireTypeFailsOnlyItsRecord(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	id := typedTopic(t, b, "typed", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message M{map<string,string> m=1; string mail=2;}`})
	framed := func(payload string) string { return string([]byte{0, 0, 0, 0, byte(id), 0}) + payload }
	bad, good := framed("\x0a\x05\x0a\x01k\x08\x07"), framed("\x12\x0a[redacted]")
	topic(t, c, "raw", 1)
	topic(t, c, "out", 1)
	cliOutput(t, b, "module", "push", "--builtin", "redact")
	cliOutput(t, b, "derive", "create", "masked", "--topic", "raw", "--output", "out", "--stage", "redact,on_error=drop"+maskMail[len("redact"):])
	produce(t, c, "raw", 0, bad, good)
	awaitEnd(t, c, "out", 0, 1)
	if got := values(rows(t, c, "out", 0)); !slices.Equal(got, []string{good}) {
		t.Errorf("the output has %q", got)
	}
}

// keepsAndRoutes is a stateful module with plain outputs. It keeps each record, and also routes it to a topic.
func keepsAndRoutes(topic string) []byte {
	const keep, route, topicAt, answerAt = 1, 2, 256, 512
	routed := wasmtest.Action(route, 0, 0)
	binary.LittleEndian.PutUint32(routed[8:], topicAt)
	binary.LittleEndian.PutUint32(routed[12:], uint32(len(topic)))
	answer := wasmtest.Answer(wasmtest.Action(keep, 0, 0), routed)
	m := wasmtest.New().Data(topicAt, topic).Data(answerAt, string(answer))
	m.Import(abi.ImportModule, abi.ImportStateDelete, wasmtest.I32+wasmtest.I32, "")
	m.Func("wasmill_alloc", wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	m.Func("wasmill_process_v1", wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(answerAt<<32 | int64(len(answer))) })
	m.Func(abi.ExportPlainOutputs, "", "", 0, func(*wasmtest.Code) {})
	return m.Bytes()
}

func TestModuleWithPlainOutputsRemovesOverriddenProtobufValues(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	id := typedTopic(t, b, "raw", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message User{string mail=1; int32 n=2;}`})
	framed := func(payload string) string { return string([]byte{0, 0, 0, 0, byte(id), 0}) + payload }
	const mail, unordered = "\x0a\x04none", "\x10\x01\x0a\x04none"
	produce(t, c, "raw", 0, framed("\x0a\x07a@x.org"+mail), framed(unordered))
	topic(t, c, "kept", 1)
	topic(t, c, "routed", 1)
	cliOutput(t, b, "module", "push", "own", inputFile(t, string(keepsAndRoutes("routed"))))
	cliOutput(t, b, "derive", "create", "own", "--topic", "raw", "--output", "kept", "--stage", "own,decode=true,capabilities=state,routes=routed")
	for _, name := range []string{"kept", "routed"} {
		awaitEnd(t, c, name, 0, 2)
		if got, want := values(rows(t, c, name, 0)), []string{framed(mail), framed(unordered)}; !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestPIIMasksBytesFields(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	cliOutput(t, b, "module", "push", "--builtin", "pii")
	value := func(text string) string { return `{"raw":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"}` }
	for name, schema := range map[string]sr.Schema{
		"avro":     {Schema: `{"type":"record","name":"Note","fields":[{"name":"raw","type":"bytes"}]}`},
		"protobuf": {Type: sr.TypeProtobuf, Schema: `syntax="proto3"; message Note{bytes raw=1;}`},
	} {
		typedTopic(t, b, name, schema)
		cliOutput(t, b, "pipeline", "set", name, "--stage", "pii,decode=true")
		cliOutput(t, b, "produce", name, "--value-subject", name+"-value", "--file", inputFile(t, value("write to ann@x.org")))
		wantText(t, cliOutput(t, b, "consume", name), value("write to [email]"))
	}
}

// keyWriter is a module that asks for decoded keys and replaces each with the same text. It handles one record per call.
func keyWriter(key string) []byte {
	const emit, inheritValueAndHeaders, keyAt, answerAt = 3, 8 + 16, 256, 512
	action := wasmtest.Action(emit, inheritValueAndHeaders, 0)
	binary.LittleEndian.PutUint32(action[20:], keyAt)
	binary.LittleEndian.PutUint32(action[24:], uint32(len(key)))
	answer := wasmtest.Answer(action)
	m := wasmtest.New().Data(keyAt, key).Data(answerAt, string(answer))
	m.Func("wasmill_alloc", wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	m.Func("wasmill_process_v1", wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(answerAt<<32 | int64(len(answer))) })
	m.Func(abi.ExportDecodedKeys, "", "", 0, func(*wasmtest.Code) {})
	return m.Bytes()
}

func TestStagesDecodeKeysOnlyIfTheyAskForThem(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	typedTopic(t, b, "users", userSchema(""))
	cliOutput(t, b, "module", "push", "--builtin", "pii")
	cliOutput(t, b, "module", "push", "--builtin", "filter")
	cliOutput(t, b, "module", "push", "writer", inputFile(t, string(keyWriter(`{"id":2,"mail":"new"}`))))
	value := inputFile(t, `{"id":1,"mail":"none"}`)
	keysAfter := func(name, stage string, mails ...string) string {
		cliOutput(t, b, "topic", "create", name, "--partitions", "1", "--config", "key.schema.subject=users-value")
		cliOutput(t, b, "pipeline", "set", name, "--stage", stage)
		for _, mail := range mails {
			cliOutput(t, b, "produce", name, "--file", value, "--value-subject", "users-value",
				"--key", `{"id":1,"mail":"`+mail+`"}`, "--key-subject", "users-value")
		}
		return cliOutput(t, b, "consume", name, "--format", "%k;")
	}
	keys := strings.Split(keysAfter("hashed", `pii,decode=true,config={"secret":"0123456789abcdef"}`, "a@x.org", "b@x.org", "none"), ";")
	if len(keys) < 3 || keys[0] == keys[1] || strings.Contains(keys[0]+keys[1], "@") || !strings.HasPrefix(keys[0], `{"id":0,"mail":"`) {
		t.Errorf("pii left the keys %q", keys)
	}
	if got := string(rows(t, c, "hashed", 0)[2].Key); got != avroUser(t, 1, 1, "none") {
		t.Errorf("a key without personal data became %q", got)
	}
	wantText(t, keysAfter("plain", "pii,decode=true", "none"), `{"id":1,"mail":"none"}`)
	wantText(t, keysAfter("generated", "pii,decode=true", "a@x.org"), `{"id":0,"mail":"`)
	wantText(t, keysAfter("written", "writer,decode=true", "old"), `{"id":2,"mail":"new"}`)
	wantText(t, keysAfter("matched", `filter,decode=true,config={"keep":"key contains 'mail'"}`, "old"), `{"id":1,"mail":"old"}`)
	pushScriptText(t, b, "reader", `export function transform(record, out) { if (record.keyBytes[0] === 0) out.keep(); }`) // the magic byte
	wantText(t, keysAfter("raw", "reader,decode=true", "old"), `{"id":1,"mail":"old"}`)
}
