package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

const (
	avroMillis = `{"type":"long","logicalType":"timestamp-millis"}`
	avroMicros = `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`
)

func (f *fieldFlow) afterDeletion() {
	f.write("source", changeEvent(avroRecord("Row", "em<mail", avroString)), `{"op":"c","after":{"em":"a"}}`)
	f.derive("middle", "source", "unwrap,encode=json")
	f.derive("last", "middle", `project,config={"flatten":"_"}`)
	awaitEnd(f.T, f.c, "last", 0, 1)
	for _, change := range [][]string{
		{"derive", "create", "middle", "--topic", "source", "--output", "middle", "-s", `project,encode=json,config={"fields":{"op":"op"}}`},
		{"derive", "delete", "middle"}, {"derive", "delete", "last"},
		{"topic", "delete", "middle"}, {"topic", "delete", "source"},
	} {
		f.cli(change...)
		f.want("last", `{"em":"[redacted]"}`, maskPlainMail)
	}
}

func (f *fieldFlow) keptVersions() {
	f.register("versioned-value", "message U { string mail = 1; }")
	f.write("versioned", "message U { string em = 1; }", `{"em":"a"}`)
	remove := func(how sr.DeleteHow) error {
		return registryOf(f.T, f.b).DeleteSchema(deadline(f.T), "versioned-value", 1, how)
	}
	mask := func(paths string) {
		f.cli("view", "create", "unaddressed", "--topic", "versioned", "-s", `redact,decode=true,config={"mask":[`+paths+`]}`)
	}
	mask(`"mail"`)
	if err := remove(sr.SoftDelete); err != nil {
		f.Fatal(err)
	}
	if err := remove(sr.HardDelete); err == nil || !strings.Contains(err.Error(), `"em"`) {
		f.Fatalf("the deletion of the last version with the masked name: %v", err)
	}
	mask(`"em"`)
	if err := remove(sr.HardDelete); err != nil {
		f.Fatal(err)
	}
}

func (f *fieldFlow) convertedDownstream() {
	f.write("days", changeEvent(avroRecord("Row", "due", `{"type":"int","logicalType":"date"}`)), `{"op":"c","after":{"due":2}}`)
	f.derive("days-json", "days", "unwrap,encode=json")
	f.derive("days-text", "days", `unwrap,encode=json,config={"logical_types":"convert"}`)
	awaitEnd(f.T, f.c, "days-json", 0, 1)
	awaitEnd(f.T, f.c, "days-text", 0, 1)
	f.register("instant", avroRecord("I", "due", avroMillis))
	f.register("day", avroRecord("D", "due", `{"type":"int","logicalType":"date"}`))
	f.want("days-json", "", "pass,encode=subject:instant")
	f.want("orders", "", `lookup,encode=prune:subject:instant,config={"table":"days-json","key":"value.id","fields":["due"]}`)
	f.want("days-json", `{"due":2}`, "pass,encode=subject:day")
	f.want("days-json", `{"due":2}`, "pass,encode=json", "pass,encode=subject:instant")
	f.want("days-text", `{"due":172800000}`, "pass,encode=subject:instant")
}

func (f *fieldFlow) rescaled() {
	consume := func(view, want string) {
		f.Helper()
		if got := strings.Join(strings.Fields(f.cli("consume", view)), " "); got != want {
			f.Errorf("%s has %s, want %s", view, got, want)
		}
	}
	const recent = `filter,on_error=drop,decode=true,config={"keep":"value.at > 1000"}`
	f.write("times", avroRecord("T", "at", avroMillis), `{"at":2000}`)
	f.derive("times-json", "times", "pass,encode=json")
	awaitEnd(f.T, f.c, "times-json", 0, 1)
	f.cli("view", "create", "recent", "--topic", "times", "--hidden-rows", "omit", "-s", recent)
	f.cli("view", "create", "timed", "--topic", "times", "--hidden-rows", "omit", "-s", `filter,decode=true,config={"keep":"value.at exists"}`)
	f.cli("view", "create", "recent-json", "--topic", "times-json", "--hidden-rows", "omit", "-s", `filter,on_error=drop,config={"keep":"value.at > 1000"}`)
	f.want("times-json", `{"at":2000}`, `filter,config={"keep":"value.at > 1000"}`)
	f.write("times", avroRecord("T", "at", avroMicros), `{"at":5000}`) // 5 ms
	awaitEnd(f.T, f.c, "times-json", 0, 2)
	consume("recent", `{"at":2000}`)
	consume("timed", `{"at":2000} {"at":5000}`)
	consume("recent-json", "")
	f.cli("view", "create", "recent", "--topic", "times", "--hidden-rows", "omit", "-s", "pass", "-s", recent) // the filter is still that for milliseconds
	consume("recent", `{"at":2000}`)

	// A new stage gets microseconds, and the records keep their units.
	f.want("times", `{"at":2000}`, `filter,decode=true,config={"keep":"value.at == 2000000"}`)
	f.want("times", `{"at":2000} {"at":5000}`, `filter,encode=json,config={"keep":"value.at > 4000"}`)
	f.want("times", `{"at":5000}`, "pass,encode=json", `filter,config={"keep":"value.at > 1"}`)
	f.derive("by-time", "times", `rekey,decode=true,config={"fields":["at"]}`)
	awaitEnd(f.T, f.c, "by-time", 0, 2)
	wantText(f.T, f.cli("consume", "by-time", "--format", "%k;"), "2000000;5000;")

	if err := registryOf(f.T, f.b).DeleteSchema(deadline(f.T), "times-value", 1, sr.SoftDelete); err != nil {
		f.Fatal(err)
	}
	f.want("times-json", `{"at":5000}`, `filter,config={"keep":"value.at > 4000"}`)
	err := registryOf(f.T, f.b).DeleteSchema(deadline(f.T), "times-value", 1, sr.HardDelete)
	if err == nil || !strings.Contains(err.Error(), "time unit") {
		f.Errorf("the deletion of the version that stages were configured for: %v", err)
	}
}

// The flow that has made the JSON is not restored with it.
func (f *fieldFlow) restored() {
	f.write("saved", avroRecord("S", "mail", avroString, "at", avroMillis), `{"mail":"a","at":1}`)
	f.write("saved", avroRecord("S", "em<mail", avroString, "at", avroMicros), `{"em":"b","at":2}`)
	f.cli("topic", "create", "saved-json", "--partitions", "1")
	f.cli("derive", "create", "saved-json", "--topic", "saved", "--output", "saved-json", "-s", "pass,encode=json")
	awaitEnd(f.T, f.c, "saved-json", 0, 2)
	backups := f.TempDir()
	f.cli("backup", "create", backups)
	f.cli("restore", backups, "--topic", "saved-json", "--as", "saved-copy")
	f.want("saved-copy", `{"mail":"[redacted]","at":1} {"em":"[redacted]","at":2}`, maskPlainMail)
	const recent = `filter,config={"keep":"value.at > 1"}`
	f.want("saved-copy", "", recent)
	f.want("saved-copy", `{"em":"b","at":2}`, "pass,encode=json", recent)
}

// The filter has written one of two records when the unit changes and the broker is killed. The interrupted write is bound to the
// filter's version, so no new configuration could finish it.
func TestNewTimeUnitDoesNotStopAnInterruptedWrite(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t, "filter", "pass", "rekey")
	f := &fieldFlow{T: t, b: b, c: c}
	topic(t, c, "times", 1)
	topic(t, c, "recent", 2)
	f.register("times-value", avroRecord("T", "id", avroLong, "at", avroMillis))
	f.cli("topic", "create", "times-json", "--partitions", "1")
	f.cli("derive", "create", "times-json", "--topic", "times", "--output", "times-json", "-s", "pass,encode=json")
	f.cli("derive", "create", "recent", "--topic", "times-json", "--output", "recent",
		"-s", `filter,config={"keep":"value.at > 1000"}`, "-s", `rekey,config={"fields":["id"]}`)
	awaitCaughtUp(t, c, "recent")
	restart := func() {
		f.b = f.b.Restart(t)
		f.c = f.b.Client(t)
	}

	f.b.Stop(t)
	broken := filepath.Join(must(filepath.Glob(filepath.Join(f.b.Data, "partitions", "recent.*")))(t)[0], "1")
	aside := filepath.Join(t.TempDir(), "1")
	if err := errors.Join(os.Rename(broken, aside), os.WriteFile(broken, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	restart()
	const first, second = `{"id":2,"at":2000}`, `{"id":1,"at":3000}` // their keys belong to the partitions 0 and 1
	f.cli("produce", "times", "--value-subject", "times-value", "-f", inputFile(t, first+"\n"+second))
	awaitEnd(t, f.c, "recent", 0, 1)
	f.register("times-value", avroRecord("T", "id", avroLong, "at", avroMicros))

	f.b.Kill(t)
	if err := errors.Join(os.Remove(broken), os.Rename(aside, broken)); err != nil {
		t.Fatal(err)
	}
	restart()
	awaitCaughtUp(t, f.c, "recent")
	wantStored(t, f.c, "recent", first)
	if got := values(rows(t, f.c, "recent", 1)); !slices.Equal(got, []string{second}) {
		t.Errorf("partition 1 has %q", got)
	}

	// A record that no earlier attempt has passed still waits.
	f.cli("produce", "times", "--value-subject", "times-value", "-f", inputFile(t, `{"id":2,"at":5000}`))
	f.b.WaitLog(t, "derivation failed.*in one version and")
	wantStored(t, f.c, "recent", first)
}
