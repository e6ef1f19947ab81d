package e2e

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const rekeyByID = `rekey,config={"fields":["id"]}`

func TestRowsWithNewKeys(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t)
	for name, test := range map[string]func(*fieldFlow){
		"tombstones": (*fieldFlow).tombstonesFindTheirRows, "routes": (*fieldFlow).routedRowsAreOrdered,
		"downstream": (*fieldFlow).rowsAreOrderedDownstream, "key schemas": (*fieldFlow).countsSurviveAKeySchema,
		"old keys": (*fieldFlow).oldKeysDoNotPass, "unique": (*fieldFlow).uniqueRowsAreOrdered,
		"later rekey": (*fieldFlow).aLaterRekeyOrdersRows, "unique keys": (*fieldFlow).duplicatesSurviveAKeySchema,
		"split": (*fieldFlow).viewsRefuseSplit, "pause": (*fieldFlow).orderSurvivesAPause,
	} {
		t.Run(name, func(t *testing.T) { test(&fieldFlow{T: t, b: b, c: c}) })
	}
}

// send produces one record at a time in the past. An empty value is a tombstone.
func (f *fieldFlow) send(topic string, partition int32, at int64, key, value string) {
	f.Helper()
	r := record.Record{Timestamp: 1_600_000_000_000 + at, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	produceBatch(f.T, f.c, topic, partition, recordtest.Build(f.T, record.BuilderOptions{}, r))
}

// counted waits until a derivation has finished with some records.
func (f *fieldFlow) counted(derivation string, records int64) (a *client.Account) {
	f.Helper()
	replicatest.Await(f.T, derivation+" has counted its records", func() bool {
		a = must(f.c.Derivation(deadline(f.T), derivation))(f.T).Account
		return a != nil && a.Records >= records
	})
	return a
}

// wantRows compares the records of a topic with "key=value".
func (f *fieldFlow) wantRows(topic string, want ...string) {
	f.Helper()
	awaitEnd(f.T, f.c, topic, 0, int64(len(want)))
	var got []string
	for _, r := range rows(f.T, f.c, topic, 0) {
		got = append(got, r.Key+"="+r.Value)
	}
	if !slices.Equal(got, want) {
		f.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func (f *fieldFlow) tombstonesFindTheirRows() {
	const row, fails = `{"id":1,"customer":{"id":2},"lines":[{"id":2}]}`, ""
	for i, c := range []struct {
		stages        []string
		key, deletion string // of the row in the source, and of its tombstone in the output
	}{
		{[]string{`rename,config={"fields":{"id":"cid"}}`, `rekey,config={"fields":["cid"]}`}, `{"id":1}`, "1"},
		{[]string{`project,config={"fields":{"n":"id"}}`, `rekey,config={"fields":["n"]}`}, `{"schema":null,"payload":{"id":1}}`, "1"},
		{[]string{`cast,config={"fields":{"id":"string"}}`, rekeyByID}, `{"id":1}`, "1"},
		{[]string{rekeyByID}, "1", "1"},
		{[]string{`rekey,config={"fields":["id"],"tombstones":"keep"}`}, "a", "a"},
		{[]string{`project,config={"fields":{"id":"customer.id"}}`, rekeyByID}, `{"id":1}`, fails},
		{[]string{`split,config={"field":"lines"}`, rekeyByID}, `{"id":1}`, fails},
		{[]string{`rekey,config={"fields":["customer.id"]}`}, "1", fails},
		{[]string{rekeyByID}, `{"id":7}`, fails}, // a step upstream has replaced the field
	} {
		source, name := fmt.Sprint("deletes-", i), fmt.Sprint("deleted-", i)
		topic(f.T, f.c, source, 1)
		f.send(source, 0, 0, c.key, row)
		f.send(source, 0, 1, c.key, "")
		f.derive(name, source, droppingFlags(c.stages)...)
		a := f.counted(name, 2)
		awaitEnd(f.T, f.c, name, 0, a.Stored.Records)
		got := rows(f.T, f.c, name, 0)
		if c.deletion == fails && (len(got) != 1 || !strings.Contains(a.Discarded.LastReason, "tombstone")) ||
			c.deletion != fails && (len(got) != 2 || got[1].Key != c.deletion) {
			f.Errorf("%s writes %+v, and has the account %+v", c.stages, got, a)
		}
	}

	topic(f.T, f.c, "deletes-log", 1)
	f.cli("derive", "create", "deletes-log", "--topic", "deletes-0", "--output", "deletes-log", "-s", `rekey,config={"fields":["customer.id"]}`)
	f.counted("deletes-log", 2)
	f.wantRows("deletes-log", "2="+row, `{"id":1}=`)

	f.cli("topic", "create", "piped", "--cleanup", "compact", "--partitions", "1")
	f.cli("pipeline", "set", "piped", "-s", `rekey,on_error=drop,config={"fields":["customer.id"]}`)
	f.send("piped", 0, 0, `{"id":2}`, "")
	f.send("piped", 0, 1, `{"customer":{"id":3}}`, "")
	f.wantRows("piped", "3=")
}

func (f *fieldFlow) routedRowsAreOrdered() {
	const newer, older, local = `{"id":1,"eu":2}`, `{"id":1,"eu":1}`, `{"id":1}`
	topic(f.T, f.c, "changes", 2)
	topic(f.T, f.c, "audit", 1)
	f.cli("topic", "create", "europe", "--cleanup", "compact", "--partitions", "1")
	f.cli("derive", "create", "audit", "--topic", "changes", "--output", "audit", "-s", rekeyByID,
		"-s", `route,config={"routes":[{"when":"value.eu exists","to":"europe"}],"copy":true}`)
	f.send("changes", 0, 20, "a", newer)
	f.counted("audit", 1)
	f.send("changes", 1, 10, "b", older)
	if a := f.counted("audit", 2); a.Stored.Records != 2 {
		f.Errorf("the account is %+v", a)
	}
	f.wantRows("europe", "1="+newer)
	f.wantRows("audit", "1="+newer, "1="+older)

	f.derive("rest", "changes", rekeyByID, `route,config={"routes":[{"when":"value.eu exists","to":"europe"}]}`)
	f.counted("rest", 2)
	f.send("changes", 1, 15, "b", local)
	f.counted("rest", 3)
	f.wantRows("rest", "1="+local) // a newer row in another topic does not count

	env := []string{"WASMILL_SERVER=" + f.b.URL}
	if r := harness.Run(f.T, env, "derive", "replay", "rest", "--from", "1"); r.Code == 0 || !strings.Contains(r.Stderr, "older one") {
		f.Errorf("a replay from an offset: %+v", r)
	}
	f.cli("derive", "replay", "rest", "--from", "1", "--allow-mixed")
}

func (f *fieldFlow) rowsAreOrderedDownstream() {
	const newer, older = `{"id":1,"v":2}`, `{"id":1,"v":1}`
	topic(f.T, f.c, "updates", 2)
	topic(f.T, f.c, "by-id", 1)
	f.cli("derive", "create", "by-id", "--topic", "updates", "--output", "by-id", "-s", rekeyByID)
	f.send("updates", 0, 20, "a", newer)
	f.counted("by-id", 1)
	f.send("updates", 1, 10, "b", older)
	f.derive("latest", "by-id", "pass")
	f.counted("latest", 2)
	f.wantRows("latest", "1="+newer)

	// The last total counts, although it has the timestamp of the older row.
	topic(f.T, f.c, "totals", 1)
	f.cli("derive", "create", "totals", "--topic", "by-id", "--output", "totals", "-s", "aggregate")
	f.derive("last-total", "totals", "pass")
	f.counted("last-total", 2)
	f.wantRows("last-total", `1={"count":1}`, `1={"count":2}`)
}

func (f *fieldFlow) countsSurviveAKeySchema() {
	const partitions, users = 3, 4
	first := f.register("visits-key", avroRecord("K", "id", `"int"`))
	wider := f.register("visits-key", avroRecord("K", "id", avroLong))
	extended := f.register("visits-key", avroRecord("K", "user<id", avroLong, "region", `["null","string"],"default":null`))
	unrelated := f.register("shops-key", avroRecord("Shop", "id", avroLong))
	key := func(id int, user int64) string {
		return string(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), user))
	}
	topic(f.T, f.c, "visits", partitions)
	f.derive("visit-counts", "visits", "aggregate")
	var want []string
	for _, c := range []struct {
		id, count int
		region    string
	}{{first, 1, ""}, {wider, 2, ""}, {extended, 3, "\x00"}, {extended, 1, "\x02\x04eu"}, {unrelated, 4, ""}} {
		for user := range int64(users) {
			own := key(c.id, user) + c.region
			f.send("visits", record.PartitionForKey([]byte(own), partitions), 0, own, "{}")
			if c.count > 1 {
				own = key(first, user)
			}
			want = append(want, fmt.Sprintf(`%s={"count":%d}`, own, c.count))
			awaitEnd(f.T, f.c, "visit-counts", 0, int64(len(want)))
		}
	}
	f.wantRows("visit-counts", want...)
}

// refused runs a command that must fail with a reason.
func (f *fieldFlow) refused(reason string, args ...string) {
	f.Helper()
	if r := harness.Run(f.T, []string{"WASMILL_SERVER=" + f.b.URL}, args...); r.Code == 0 || !strings.Contains(r.Stderr, reason) {
		f.Errorf("%s: %+v", args, r)
	}
}

func (f *fieldFlow) oldKeysDoNotPass() {
	const row, mask = `{"id":1}`, `redact,config={"mask":["mail"]}`
	const dropping, keeping = `rekey,on_error=drop,config={"fields":["id"]}`, `rekey,config={"fields":["id"],"tombstones":"keep"}`
	for i, c := range []struct {
		cleanup string
		stages  []string
		feeds   bool // a derivation copies the topic to a compacted one
		want    []string
	}{
		{"compact", []string{dropping}, false, []string{"1=" + row, "1="}},
		{"delete", []string{dropping}, true, []string{"1=" + row, "1="}},
		{"delete", []string{dropping, mask}, false, []string{"1=" + row, "1="}},
		{"delete", []string{dropping}, false, []string{"1=" + row, "ann@example.com=", "1="}},
		{"compact", []string{keeping}, false, []string{"1=" + row, "ann@example.com=", row + "="}},
	} {
		name := fmt.Sprint("written-", i)
		f.cli("topic", "create", name, "--cleanup", c.cleanup, "--partitions", "1")
		args := []string{"pipeline", "set", name}
		for _, stage := range c.stages {
			args = append(args, "-s", stage)
		}
		f.cli(args...)
		if c.feeds {
			f.derive(name+"-table", name, "pass")
		}
		f.send(name, 0, 0, "ann@example.com", row)
		f.send(name, 0, 1, "ann@example.com", "")
		f.send(name, 0, 2, row, "")
		f.wantRows(name, c.want...)
	}

	topic(f.T, f.c, "people", 1)
	topic(f.T, f.c, "masked-people", 1)
	f.send("people", 0, 0, "ann@example.com", row)
	f.send("people", 0, 1, "ann@example.com", "")
	f.cli("derive", "create", "masked-people", "--topic", "people", "--output", "masked-people", "-s", mask, "-s", dropping)
	f.counted("masked-people", 2)
	f.wantRows("masked-people", "1="+row)
	f.cli("view", "create", "people-view", "--topic", "people", "-s", mask, "-s", dropping)
	f.wantRows("people-view", "1="+row)
}

func (f *fieldFlow) uniqueRowsAreOrdered() {
	const newer, older = `{"id":1,"v":2}`, `{"id":1,"v":1}`
	const byKey, byField = `unique,config={"within":"1ms"}`, `unique,config={"by":"value.v","within":"1d"}`
	topic(f.T, f.c, "edits", 2)
	topic(f.T, f.c, "edits-by-id", 1)
	f.cli("derive", "create", "edits-by-id", "--topic", "edits", "--output", "edits-by-id", "-s", rekeyByID)
	f.derive("edited-0", "edits", rekeyByID, byKey)
	f.derive("edited-1", "edits", rekeyByID, byField)
	f.derive("edited-2", "edits", byKey, rekeyByID)
	f.derive("edited-3", "edits", byField, rekeyByID)
	f.derive("edited-4", "edits-by-id", byField)
	const derivations = 5
	f.send("edits", 0, 20, "a", newer)
	for i := range derivations {
		f.counted(fmt.Sprint("edited-", i), 1)
	}
	f.send("edits", 1, 10, "b", older)
	for i := range derivations {
		name := fmt.Sprint("edited-", i)
		f.counted(name, 2)
		f.wantRows(name, "1="+newer)
		if d := must(f.c.Derivation(deadline(f.T), name))(f.T); len(d.Warnings) > 0 {
			f.Errorf("%s: %q", name, d.Warnings)
		}
	}
}

// A pause in the middle of a batch rolls the state back, including the order of the rows before it.
func (f *fieldFlow) orderSurvivesAPause() {
	const newer, older, unique = `{"id":1,"v":2}`, `{"id":1,"v":1}`, `unique,config={"by":"value","within":"1d"}`
	const validate = `validate,on_error=%s,config={"schema":{"required":["v"]}}`
	topic(f.T, f.c, "revisions", 2)
	produceBatch(f.T, f.c, "revisions", 0, recordtest.Build(f.T, record.BuilderOptions{},
		record.Record{Timestamp: 1_600_000_000_020, Value: []byte(newer)}, record.Record{Timestamp: 1_600_000_000_020, Value: []byte(`{"id":2}`)}))
	f.derive("revised", "revisions", rekeyByID, unique, fmt.Sprintf(validate, "pause"))
	replicatest.Await(f.T, "the derivation pauses", func() bool { return must(f.c.Derivation(deadline(f.T), "revised"))(f.T).Paused })
	f.cli("derive", "create", "revised", "--topic", "revisions", "--output", "revised", "-s", rekeyByID, "-s", unique,
		"-s", fmt.Sprintf(validate, "drop"))
	f.cli("derive", "resume", "revised")
	f.send("revisions", 1, 10, "b", older)
	f.counted("revised", 3)
	f.wantRows("revised", "1="+newer)
}

func (f *fieldFlow) aLaterRekeyOrdersRows() {
	const seen, newer, older = `{"id":2}`, `{"id":1,"v":2}`, `{"id":1,"v":1}`
	topic(f.T, f.c, "drafts", 2)
	topic(f.T, f.c, "drafts-by-id", 1)
	f.derive("last-draft", "drafts-by-id", "pass")
	f.derive("new-draft", "drafts-by-id", `unique,config={"by":"value","within":"1d"}`)
	f.send("drafts-by-id", 0, 0, "2", seen)
	f.counted("new-draft", 1)
	f.cli("derive", "create", "drafts-by-id", "--topic", "drafts", "--output", "drafts-by-id", "-s", rekeyByID)
	f.send("drafts", 0, 20, "a", newer)
	awaitEnd(f.T, f.c, "drafts-by-id", 0, 2)
	f.send("drafts", 1, 10, "b", older)
	f.send("drafts", 1, 30, "b", seen)
	for name, want := range map[string][]string{"last-draft": {"2=" + seen, "1=" + newer, "2=" + seen}, "new-draft": {"2=" + seen, "1=" + newer}} {
		f.counted(name, 4)
		f.wantRows(name, want...)
		if d := must(f.c.Derivation(deadline(f.T), name))(f.T); len(d.Warnings) > 0 {
			f.Errorf("%+v", d)
		}
	}
}

func (f *fieldFlow) duplicatesSurviveAKeySchema() {
	const partitions, users, unique = 3, 4, `unique,config={"within":"1d"}`
	first, wider := f.register("signups-key", avroRecord("K", "id", `"int"`)), f.register("signups-key", avroRecord("K", "id", avroLong))
	topic(f.T, f.c, "signups", partitions)
	f.derive("new-users", "signups", unique)
	f.derive("signup-counts", "signups", `unique,config={"by":"value","within":"1d"}`, "aggregate")
	var kept, counts []string
	var sent int64
	key := func(id int, user int64) string {
		return string(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), user))
	}
	send := func(key, value string, isKept bool) {
		f.send("signups", record.PartitionForKey([]byte(key), partitions), 0, key, value)
		if isKept {
			kept = append(kept, key+"="+value)
		}
		sent++
		f.counted("new-users", sent)
		f.counted("signup-counts", sent)
		awaitEnd(f.T, f.c, "new-users", 0, int64(len(kept)))
	}
	for count, id := range []int{first, wider} {
		for user := range int64(users) {
			send(key(id, user), fmt.Sprint(sent), id == first)
			counts = append(counts, fmt.Sprintf(`%s={"count":%d}`, key(first, user), count+1))
		}
	}
	f.wantRows("signup-counts", counts...)
	send(key(wider, 0), "", true) // the records keep their own keys
	send(key(first, 0), `"again"`, true)
	send(key(wider, users), `"new"`, true)
	send(key(first, users), `"old"`, false)
	f.wantRows("new-users", kept...)
}

func (f *fieldFlow) viewsRefuseSplit() {
	topic(f.T, f.c, "lists", 1)
	f.send("lists", 0, 0, "a", "[1,2]")
	f.cli("view", "create", "all-lists", "--topic", "lists", "-s", "pass")
	f.derive("elements", "lists", "split")
	f.refused("use a derivation", "view", "create", "first-elements", "--topic", "lists", "-s", "split")
	f.refused("use a derivation", "view", "create", "all-lists", "--topic", "lists", "-s", "split")
	_, err := f.c.FetchPartition(deadline(f.T), client.PartitionFetch{Topic: "lists", Offset: "0", Stages: []client.AdHocStage{{Module: "split"}}})
	if err == nil || !strings.Contains(err.Error(), "use a derivation") {
		f.Errorf("a fetch: %v", err)
	}
}
