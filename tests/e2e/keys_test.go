package e2e

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestKeysMatchByValue(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t)
	for name, test := range map[string]func(*fieldFlow){
		"conditions": (*fieldFlow).conditionsReadAnySpelling, "state": (*fieldFlow).stateMergesSpellings, "join": (*fieldFlow).joinMatchesSpellings,
	} {
		t.Run(name, func(t *testing.T) { test(&fieldFlow{T: t, b: b, c: c}) })
	}
}

const spellingPartitions = 4

// spellings creates a topic, and returns the key 7 in several spellings and formats.
func (f *fieldFlow) spellings(name string) []string {
	topic(f.T, f.c, name, spellingPartitions)
	framed := func(schema, encoded string) string {
		return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(f.register(fmt.Sprint(name, len(schema), "-key"), schema)))) + encoded
	}
	return []string{
		`{"id":7}`, `7`, `"7"`, `{"id": 7.0}`, `{"schema":{},"payload":{"id":"7"}}`,
		framed(avroRecord("Key", "id", avroLong), "\x0e"), framed(avroString, "\x027"), framed(`message Key { int32 id = 1; }`, "\x00\x08\x07"),
	}
}

// sendByKey produces a record to the partition that a producer chooses.
func (f *fieldFlow) sendByKey(topic, key, value string) {
	f.send(topic, record.PartitionForKey([]byte(key), spellingPartitions), 0, key, value)
}

// wantRowsInAnyOrder is wantRows for records from several partitions.
func (f *fieldFlow) wantRowsInAnyOrder(topic string, want []string) {
	f.Helper()
	awaitEnd(f.T, f.c, topic, 0, int64(len(want)))
	var got []string
	for _, r := range rows(f.T, f.c, topic, 0) {
		got = append(got, r.Key+"="+r.Value)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		f.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func (f *fieldFlow) conditionsReadAnySpelling() {
	var kept, computed []string
	keys := f.spellings("spelled")
	for _, key := range keys {
		f.sendByKey("spelled", key, `{}`)
		kept, computed = append(kept, key+`={}`), append(computed, key+`={"k":"7"}`)
	}
	f.sendByKey("spelled", `{"id":8}`, `{}`)
	if got := strings.Count(f.cli("consume", "spelled", "--where", "key == 7", "--format", `%s\n`), "{}"); got != len(keys) {
		f.Errorf("the search finds %d of %d records", got, len(keys))
	}
	f.derive("by-filter", "spelled", `filter,config={"keep":"key != '8'"}`)
	f.derive("by-cel", "spelled", `cel,config={"keep":"key == '7'"}`)
	f.derive("by-compute", "spelled", `filter,config={"keep":"key == 7"}`, `compute,config={"set":{"k":"key"}}`)
	f.wantRowsInAnyOrder("by-filter", kept)
	f.wantRowsInAnyOrder("by-cel", kept)
	f.wantRowsInAnyOrder("by-compute", computed)
}

func (f *fieldFlow) stateMergesSpellings() {
	for i, first := range []int{0, 1, 5} {
		name := fmt.Sprint("counted-", i)
		keys := f.spellings(name)
		f.derive(name+"-totals", name, "aggregate")
		f.derive(name+"-firsts", name, `unique,config={"within":"1h"}`)
		var want []string
		for n, key := range slices.Concat(keys[first:first+1], keys) {
			f.sendByKey(name, key, `{}`)
			want = append(want, fmt.Sprintf(`%s={"count":%d}`, keys[first], n+1))
			f.wantRows(name+"-totals", want...)
			f.counted(name+"-firsts", int64(n+1))
		}
		f.wantRows(name+"-firsts", keys[first]+`={}`)
	}
}

func (f *fieldFlow) joinMatchesSpellings() {
	var want []string
	for _, key := range f.spellings("orders") {
		f.sendByKey("orders", key, `{}`)
		want = append(want, `7={"orders":{},"payments":{"order":7}}`)
	}
	topic(f.T, f.c, "payments", spellingPartitions)
	topic(f.T, f.c, "paid", 1)
	f.sendByKey("payments", "p", `{"order":7}`)
	f.cli("derive", "create", "paid", "--input", "orders", "--input", "payments:value.order", "--output", "paid", "-s", `join,config={"within":"1h"}`)
	f.wantRows("paid", want...)
}

func TestLookupMissesAreCountedAndReported(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t)
	f := &fieldFlow{T: t, b: b, c: c}
	const records = 10
	lookup := func(settings string) string { return `lookup,config={"table":"weather",` + settings + `}` }
	right, wrong := lookup(`"key":["value.airport","value.hour"],"into":"temp"`), lookup(`"key":"value.airprot","into":"other"`)
	f.cli("topic", "create", "weather", "--cleanup", "compact", "--partitions", "1")
	f.send("weather", 0, 0, `AAA:01\:00`, "4")
	topic(t, c, "flights", 1)
	f.cli("pipeline", "set", "flights", "-s", lookup(`"key":"value.airport","found":"drop"`))
	f.cli("view", "create", "shown", "--topic", "flights", "-s", right)
	f.derive("enriched", "flights", right, wrong)
	for i := range records {
		f.send("flights", 0, 0, "k", fmt.Sprintf(`{"airport":"AAA","hour":"%02d:00"}`, i))
	}
	want := []client.StageLookups{
		{Stage: 0, Module: "lookup@1", Found: 1, Missed: records - 1, ExpectsRows: true}, {Stage: 1, Module: "lookup@1", Missed: records, ExpectsRows: true},
	}
	if got := f.counted("enriched", records).Lookups; got == nil || !slices.Equal(got.Stages, want) {
		t.Errorf("the lookups are %+v, want %+v", got, want)
	}
	f.cli("consume", "shown")
	for command, line := range map[string]string{
		"derive get enriched": "stage 1 (lookup@1): 0 found, 10 missed", "pipeline get flights": "0 found, 10 missed", "view get shown": "1 found, 9 missed",
	} {
		if got := f.cli(strings.Fields(command)...); !strings.Contains(got, line) {
			t.Errorf("%s does not show %q:\n%s", command, line, got)
		}
	}
	status := func() string { return harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, "status").Stdout }
	if got := status(); strings.Count(got, "found no row") != 1 || !strings.Contains(got, "stage 1 (lookup@1) has found no row for any of 10 records") {
		t.Errorf("status must report only the misspelled key:\n%s", got)
	}
	f.cli("derive", "create", "enriched", "--topic", "flights", "--output", "enriched", "-s", right)
	if got := status(); strings.Contains(got, "found no row") {
		t.Errorf("status reports a stage that is gone:\n%s", got)
	}
}
