package e2e

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// avroRecord takes pairs of a field's name and the JSON of its type. "new<old" is a name with an alias.
func avroRecord(name string, fields ...string) string {
	var all []string
	for i := 0; i < len(fields); i += 2 {
		own, alias, renamed := strings.Cut(fields[i], "<")
		if renamed {
			alias = fmt.Sprintf(`,"aliases":[%q]`, alias)
		}
		all = append(all, fmt.Sprintf(`{"name":%q,"type":%s%s}`, own, fields[i+1], alias))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(all, ","))
}

// fieldFlow sets up flows on one broker.
type fieldFlow struct {
	*testing.T
	b     *harness.Broker
	c     *client.Client
	views int
}

func (f *fieldFlow) cli(args ...string) string {
	f.Helper()
	return cliOutput(f.T, f.b, args...)
}

func (f *fieldFlow) register(subject, text string) int {
	s := sr.Schema{Schema: text}
	if strings.HasPrefix(text, "message") {
		s = sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3";` + text}
	} else if strings.HasPrefix(text, `{"properties"`) {
		s.Type = sr.TypeJSON
	}
	return must(registryOf(f.T, f.b).CreateSchema(deadline(f.T), subject, s))(f.T).ID
}

// write registers a version of a topic's subject, and produces a value of it with the key 1.
func (f *fieldFlow) write(topic, schema, value string) {
	f.register(topic+"-value", schema)
	f.cli("produce", topic, "--key", "1", "--value-subject", topic+"-value", "-f", inputFile(f.T, value))
}

// want reads a topic through stages, which omit the records that they fail on.
func (f *fieldFlow) want(topic, want string, stages ...string) {
	f.Helper()
	f.views++
	name := fmt.Sprint("view-", f.views)
	args := []string{"view", "create", name, "--topic", topic, "--hidden-rows", "omit"}
	for _, stage := range droppingFlags(stages) {
		args = append(args, "-s", stage)
	}
	f.cli(args...)
	if got := strings.Join(strings.Fields(f.cli("consume", name)), " "); got != want {
		f.Errorf("%s through %s:\n got %s\nwant %s", topic, stages, got, want)
	}
}

// derive creates a derivation into a new compacted topic of its name.
func (f *fieldFlow) derive(name, source string, stages ...string) {
	f.cli("topic", "create", name, "--cleanup", "compact", "--partitions", "1")
	args := []string{"derive", "create", name, "--topic", source, "--output", name, "--reads", "events"}
	for _, stage := range stages {
		args = append(args, "-s", stage)
	}
	f.cli(args...)
}

const avroString, avroLong = `"string"`, `"long"`

const maskPlainMail = `redact,config={"mask":["mail"]}`

func changeEvent(row string) string { return avroRecord("Envelope", "op", avroString, "after", row) }

func TestFieldsAreFollowed(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "aggregate", "cast", "filter", "lookup", "pass", "project", "redact", "rekey", "rename", "split", "unwrap")
	for _, name := range []string{"orders", "sales", "unknown"} {
		topic(t, c, name, 1)
	}
	f := &fieldFlow{b: b, c: c}
	run := func(name string, test func(), topics ...string) {
		t.Run(name, func(t *testing.T) {
			f.T = t
			for _, topic := range topics {
				f.cli("topic", "create", topic, "--cleanup", "compact", "--partitions", "1")
			}
			test()
		})
	}
	run("by the stages that read them", f.read, "read")
	run("from text to bytes", f.retyped, "retyped")
	run("through stages that move them", f.moved, "moved")
	run("across derivations", f.acrossDerivations, "changes")
	run("to their conversion", f.converted, "dated")
	run("unless they are pruned", f.pruned, "wide")
	run("to their groups", f.grouped)
	run("in the keys of a table", f.inKeys, "keyed")
	run("from the key of a tombstone", f.inTombstones, "deletions")
	run("after their writers have gone", f.afterDeletion, "source")
	run("to their conversion behind a topic", f.convertedDownstream, "days")
	run("to another time unit", f.rescaled, "times")
	run("in versions that cannot be deleted", f.keptVersions, "versioned")
	run("into a restored topic", f.restored, "saved")
}

func (f *fieldFlow) read() {
	f.write("read", avroRecord("R", "id", avroLong, "mail", avroString), `{"id":1,"mail":"a"}`)
	f.write("read", avroRecord("R", "n<id", avroLong, "em<mail", avroString), `{"n":1,"em":"b"}`)
	f.want("read", `{"id":1,"mail":"a"} {"n":1,"em":"b"}`, `filter,decode=true,config={"keep":"value.id == 1"}`)
	f.want("read", "", `lookup,decode=true,config={"table":"read","key":"value.n","found":"drop"}`)
	f.want("read", `{"x":"a"} {"x":"b"}`, `project,encode=json,config={"fields":{"x":"em"}}`)
	f.want("read", `{"id":"1","mail":"a"} {"n":"1","em":"b"}`, `cast,encode=json,config={"fields":{"id":"string"}}`)
	f.want("read", `{"id":1,"mail":"[redacted]"} {"n":1,"mail":"[redacted]"}`, `filter,encode=json,config={"keep":"value.em exists"}`, maskPlainMail)
	f.want("read", `{"id":1,"em":"[redacted]"} {"n":1,"em":"[redacted]"}`,
		"pass,encode=json", `rename,config={"fields":{"mail":"em"}}`, `redact,config={"mask":["em"]}`)
	f.want("read", "", "pass,encode=json", `filter,config={"keep":"value.em exists"}`, maskPlainMail)
	f.derive("totals", "read", `aggregate,decode=true,config={"by":"value.id"}`)
	f.derive("rekeyed", "read", `rekey,decode=true,config={"fields":["mail"]}`)
	awaitEnd(f.T, f.c, "totals", 0, 2)
	awaitEnd(f.T, f.c, "rekeyed", 0, 2)
	wantStored(f.T, f.c, "totals", `{"count":1}`, `{"count":2}`)
	wantText(f.T, f.cli("consume", "rekeyed", "--format", "%k;"), "a;b;")
}

func (f *fieldFlow) retyped() {
	f.write("retyped", "message R { string k = 1; string mail = 2; }", `{"k":"1","mail":"a"}`)
	f.write("retyped", "message R { bytes k = 1; bytes em = 2; }", `{"k":"MQ==","em":"YQ=="}`)
	f.want("retyped", "", `lookup,decode=true,config={"table":"retyped","key":"value.k","found":"drop"}`)
	f.want("retyped", `{"k":"1","mail":"x"} {"k":"MQ==","em":"eA=="}`, `redact,decode=true,config={"mask":["mail"],"replacement":"x"}`)
}

func (f *fieldFlow) moved() {
	line := avroRecord("Line", "em<mail", avroString)
	f.write("moved", changeEvent(avroRecord("Row", "items<lines", `{"type":"array","items":`+line+`}`)), `{"op":"c","after":{"items":[{"em":"a"}]}}`)
	const split = `split,config={"field":"lines"}`
	f.derive("moved-lines", "moved", "unwrap,encode=json", split, maskPlainMail)
	f.wantRows("moved-lines", `1={"mail":"[redacted]"}`)
	f.want("moved", `{"op":"c","after_lines":[{"mail":"[redacted]"}]}`,
		`project,encode=json,config={"flatten":"_"}`, `redact,config={"mask":["after_lines.mail"]}`)
	f.derive("joined-lines", "moved", "unwrap,encode=json", `lookup,config={"table":"moved","fields":{"l":"after.lines"}}`,
		`split,config={"field":"l"}`, maskPlainMail)
	f.wantRows("joined-lines", `1={"mail":"[redacted]"}`)
}

func (f *fieldFlow) acrossDerivations() {
	f.cli("topic", "create", "rows", "--cleanup", "compact", "--partitions", "1")
	f.derive("masked", "rows", `filter,config={"keep":"value.mail exists"}`, maskPlainMail) // before its source has a filler
	f.cli("derive", "create", "rows", "--topic", "changes", "--output", "rows", "-s", "unwrap,encode=json")
	f.derive("nested", "changes", `lookup,encode=json,config={"table":"changes","fields":{"c":"after"}}`, `project,config={"fields":{"c":"c"}}`)
	f.write("changes", changeEvent(avroRecord("Row", "mail", avroString)), `{"op":"c","after":{"mail":"a"}}`)
	awaitEnd(f.T, f.c, "masked", 0, 1)
	awaitEnd(f.T, f.c, "nested", 0, 1)
	f.write("changes", changeEvent(avroRecord("Row", "em<mail", avroString)), `{"op":"c","after":{"em":"b"}}`)
	awaitEnd(f.T, f.c, "masked", 0, 2)
	awaitEnd(f.T, f.c, "nested", 0, 2)
	wantStored(f.T, f.c, "masked", `{"mail":"[redacted]"}`, `{"em":"[redacted]"}`)
	f.want("nested", `{"c":{"mail":"[redacted]"}} {"c":{"em":"[redacted]"}}`, `redact,config={"mask":["c.mail"]}`)
	produce(f.T, f.c, "orders", 0, `{"id":1}`)
	const join = `lookup,config={"table":"rows","key":"value.id",`
	f.want("orders", `{"id":1,"c":{"em":"[redacted]"}}`, join+`"into":"c"}`, `redact,config={"mask":["c.mail"]}`)
	f.want("orders", `{"id":1,"mail":"b"}`, join+`"fields":["mail"]}`)
	f.register("contact", avroRecord("C", "mail", `["null","string"]`))
	f.want("rows", `{"mail":"a"} {"mail":"b"}`, "pass,encode=prune:subject:contact")
}

func (f *fieldFlow) converted() {
	const millis = `{"type":"long","logicalType":"timestamp-millis"}`
	f.write("dated", changeEvent(avroRecord("Row", "due", `{"type":"int","connect.name":"io.debezium.time.Date"}`)), `{"op":"c","after":{"due":2}}`)
	f.register("due", avroRecord("Due", "due", millis))
	const encode = ",encode=subject:due"
	f.want("dated", "", "unwrap"+encode)
	f.want("dated", "", "project"+encode+`,config={"fields":{"due":"after.due"}}`)
	f.want("dated", "", "unwrap,encode=json", "pass"+encode)
	f.want("orders", "", `lookup,config={"table":"dated","key":"value.id","fields":["after.due"]}`, "pass,encode=prune:subject:due")
	f.want("dated", `{"due":2}`, "unwrap,encode=json", "pass,encode=json", "pass"+encode)
	f.want("dated", `{"due":"1970-01-03"}`, `unwrap,encode=json,config={"logical_types":"convert"}`)
	f.want("dated", `{"due":172800000}`, "unwrap"+encode+`,config={"logical_types":"convert"}`)
}

func (f *fieldFlow) pruned() {
	id := f.register("wide-value", "message W { string mail = 1; int32 n = 2; }")
	f.write("wide", "message W { string em = 1; int32 n = 2; }", `{"em":"a","n":1}`)
	produce(f.T, f.c, "unknown", 0, string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))+"\x00\x0a\x01a\x18\x01")
	f.want("unknown", "", "pass,encode=json")
	f.want("unknown", `{"mail":"a","n":0}`, "pass,encode=prune:json")
	f.want("unknown", `{"m":"a"}`, `project,encode=json,config={"fields":{"m":"mail"}}`)
	f.register("narrow", "message N { string mail = 1; }")
	f.want("wide", "", "pass,encode=subject:narrow")
	f.want("wide", `{"mail":"a"}`, "pass,encode=prune:subject:narrow")
	f.register("open", `{"properties":{}}`)
	f.want("wide", `{"mail":"[redacted]","n":1}`, "pass,encode=subject:open", `redact,decode=true,config={"mask":["mail"]}`)
}

func (f *fieldFlow) inKeys() {
	for i, field := range []string{"tenant", "org<tenant"} {
		f.register("keyed-key", avroRecord("K", field, avroString, "id", avroLong))
		key := fmt.Sprintf(`{%q:"eu","id":1}`, strings.TrimSuffix(field, "<tenant"))
		f.cli("produce", "keyed", "--key", key, "--key-subject", "keyed-key", "-f", inputFile(f.T, fmt.Sprint(i)))
	}
	produce(f.T, f.c, "sales", 0, `{"at":"eu","n":1}`)
	for _, name := range []string{"tenant", "org"} {
		f.want("sales", `{"at":"eu","n":1,"r":1}`, `lookup,config={"table":"keyed","key":{"id":"value.n","`+name+`":"value.at"},"into":"r"}`)
	}
}

// A tombstone gets the key of its row, whether rekey or an earlier stage decodes the values.
func (f *fieldFlow) inTombstones() {
	f.register("deletions-key", avroRecord("K", "tenant", avroString, "id", avroLong))
	f.register("deletions-value", changeEvent(`["null",`+avroRecord("Row", "tenant", avroString, "id", avroLong)+`]`))
	const key = `{"tenant":"eu","id":1}`
	f.cli("produce", "deletions", "--key", key, "--key-subject", "deletions-key", "--value-subject", "deletions-value",
		"-f", inputFile(f.T, `{"op":"c","after":`+key+`}`, `{"op":"d","after":null}`))
	for i, rekey := range []string{"rekey", "rekey,encode=json"} {
		name := fmt.Sprint("rows-", i)
		f.derive(name, "deletions", "unwrap,encode=json", rekey+`,config={"fields":["tenant","id"]}`)
		awaitEnd(f.T, f.c, name, 0, 2)
		if got := rows(f.T, f.c, name, 0); got[0].Key != "eu:1" || got[1].Key != "eu:1" || got[1].Value != "" {
			f.Errorf("%s writes %+v", rekey, got)
		}
	}
	f.derive("masked-rows", "deletions", "unwrap,encode=json", `redact,config={"mask":["tenant"]}`, `rekey,on_error=drop,config={"fields":["tenant"]}`)
	if a := f.counted("masked-rows", 2); a.Discarded.Records != 1 {
		f.Errorf("the tombstone has a key that no row has: %+v", rows(f.T, f.c, "masked-rows", 0))
	}
}

// The repartitioning must find a group's field as the stage does, with a schema and in plain JSON.
func (f *fieldFlow) grouped() {
	topic(f.T, f.c, "clicks", 4)
	topic(f.T, f.c, "clicks-json", 4)
	f.cli("derive", "create", "clicks-json", "--topic", "clicks", "--output", "clicks-json", "-s", "pass,encode=json")
	f.derive("typed-counts", "clicks", `aggregate,decode=true,config={"by":"value.user"}`)
	f.derive("plain-counts", "clicks-json", `aggregate,config={"by":"value.user"}`)
	const users = 4
	for _, field := range []string{"user", "who<user"} {
		f.register("clicks-value", avroRecord("Click", field, avroLong))
		var lines []string
		for user := range users {
			lines = append(lines, fmt.Sprintf(`{%q:%d}`, strings.TrimSuffix(field, "<user"), user))
		}
		f.cli("produce", "clicks", "--value-subject", "clicks-value", "-f", inputFile(f.T, lines...))
	}
	for _, name := range []string{"typed-counts", "plain-counts"} {
		awaitEnd(f.T, f.c, name, 0, 2*users)
		if got := f.cli("consume", name); strings.Count(got, `{"count":2}`) != users {
			f.Errorf("%s has %s", name, got)
		}
	}
}
