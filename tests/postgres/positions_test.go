//go:build linux

package postgres

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

func testRecreation(f *fixture) {
	f.run(harness.Options{})
	const values = "SELECT value FROM t ORDER BY 1"
	f.topic("t", keep, 1)
	f.write("t", "1")
	f.sink("t", "")
	f.drain("t")

	f.wasmill("sink delete t") // a new sink continues
	f.write("t", "2")
	f.sink("t", "")
	f.drain("t")
	f.expect(values, "1", "2")

	f.sql("DROP TABLE t") // a new table gets all records, although the sink is idle
	f.awaitRows(values, "1", "2")
	f.expect("SELECT count(*) FROM wasmill_positions", "1")

	f.wasmill("sink delete t") // a new topic has new offsets
	f.wasmill("topic delete t")
	f.topic("t", keep, 1)
	f.write("t", "3")
	f.sink("t", "")
	f.drain("t")
	f.expect(values, "1", "2", "3")

	f.sql("CREATE TABLE copy AS TABLE t; DROP TABLE t; ALTER TABLE copy RENAME TO t")
	f.write("t", "4")
	f.awaitState("t", api.ConnectorHalted, "could be written twice")
	f.sql("UPDATE wasmill_positions SET target = 't'")
	f.wasmill("sink resume t")
	f.drain("t")
	f.expect(values, "1", "2", "3", "4")
}

func (f *fixture) restore(backup string) {
	data := filepath.Join(f.t.TempDir(), "data")
	if r := harness.Run(f.t, nil, "restore", backup, "--data", data); r.Code != 0 {
		f.t.Fatalf("restore: %+v", r)
	}
	f.run(harness.Options{Data: data})
}

// A restored broker gives used offsets to new records.
func testRestore(f *fixture) {
	f.run(harness.Options{})
	each := func(do func(name string)) { do("events"); do("latest") }
	f.topic("events", keep, 1)
	f.topic("latest", compact, 1)
	each(func(name string) { f.write(name, "a => 1"); f.sink(name, ""); f.drain(name) })
	backup := f.t.TempDir()
	f.wasmill("backup create " + backup)
	each(func(name string) { f.write(name, "a => 2", "a => 3"); f.drain(name) })
	f.broker.Kill(f.t)

	f.restore(backup)
	each(func(name string) { f.write(name, "b => 4"); f.wasmill("sink resume " + name); f.drain(name) })
	f.expect("SELECT value FROM events ORDER BY 1", "1", "2", "3", "4")
	f.expect("SELECT * FROM latest ORDER BY 1", "a|1", "b|4")
}

// Two restores of one backup have different records at the same offsets.
func testOtherCopy(f *fixture) {
	f.run(harness.Options{})
	f.topic("t", keep, 1)
	f.sink("t", "")
	backup := f.t.TempDir()
	f.wasmill("backup create " + backup)
	f.broker.Stop(f.t)
	f.restore(backup)
	f.write("t", "1")
	f.wasmill("sink resume t")
	f.drain("t")
	f.broker.Stop(f.t)
	f.restore(backup)
	f.write("t", "2", "3")
	f.wasmill("sink resume t")
	f.awaitState("t", api.ConnectorHalted, "another copy of this cluster")
	f.expect("SELECT value FROM t", "1")
}

// The table agrees with a lookup table, in whichever order the partitions are delivered.
func testMovedKeys(f *fixture) {
	f.run(harness.Options{})
	for _, order := range [][]int32{{0, 1}, {1, 0}} {
		name := fmt.Sprint("t", order[0])
		f.topic(name, compact, 2)
		f.sink(name, "")
		for _, partition := range order {
			lines := [][]string{{"moved => 1", "moved =>", "deleted => 1", "updated => 1"}, {"moved => 2", "deleted =>", "updated => 2"}}[partition]
			f.writeAt(name, partition, noon+int64(partition), lines...)
			f.writeAt(name, partition, noon, fmt.Sprint("tie => ", partition))
			f.drain(name)
		}
		tie := f.wasmill("table row " + name + " tie")
		f.expect("SELECT * FROM "+name+" ORDER BY 1", "moved|2", "tie|"+tie[:1], "updated|2")
	}
	f.sql("UPDATE wasmill_keys SET deleted_at = deleted_at - interval '8 days' WHERE target = 't0'::regclass")
	f.wasmill("sink alter t0 --request-timeout 1m") // which starts a sweep
	f.awaitRows("SELECT target::text, count(*) FROM wasmill_keys GROUP BY 1 ORDER BY 1", "t0|3", "t1|4")
}

// Another writer, as a former leader would, commits a record while the sink is about to write it.
func testFence(f *fixture) {
	f.run(harness.Options{})
	f.topic("t", keep, 1)
	f.write("t", "1")
	f.sink("t", "")
	f.drain("t")
	other := must(f.connect(f.t.Context(), f.database))(f.t)
	defer other.Close(f.t.Context())
	check(f.t, other.Exec(f.t.Context(), `BEGIN; INSERT INTO t (value) VALUES (2);
		UPDATE wasmill_positions SET position = position || '{"next_offset":2,"delivered":2}'`).Close())
	f.write("t", "2", "3")
	f.awaitRows("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'", "1")
	check(f.t, other.Exec(f.t.Context(), "COMMIT").Close())
	f.drain("t")
	f.expect("SELECT value FROM t ORDER BY 1", "1", "2", "3")
}

func testPurge(f *fixture) {
	f.run(harness.Options{})
	f.topic("t", keep, 1)
	f.write("t", "1", "2", "3")
	f.sink("t", "--paused")
	must(f.client.DeleteRecords(f.t.Context(), "t", 0, "2"))(f.t)
	f.wasmill("sink resume t")
	if counts := f.drain("t"); counts != (api.SinkCounts{Delivered: 1, Skipped: 2}) {
		f.t.Errorf("the counts are %+v", counts)
	}
	f.expect("SELECT value FROM t", "3")
}

// The partitions race to create the table and its columns, and share a few connections.
func testManyPartitions(f *fixture) {
	const partitions = 16
	f.run(harness.Options{})
	f.topic("t", compact, partitions)
	for p := range int32(partitions) {
		f.writeAt("t", p, noon, fmt.Sprintf(`{"id":%d} => {"n":1,"f%d":true}`, p, p%4))
	}
	f.sink("t", "")
	f.drain("t")
	f.expect("SELECT sum(n), count(f0), count(f3) FROM t", "16|4|4")
	if got := f.sql("SELECT count(*) <= 4 FROM pg_stat_activity WHERE usename = 'writer' AND datname = current_database()"); !slices.Equal(got, []string{"t"}) {
		f.t.Error("the sink has more than 4 connections")
	}
}
