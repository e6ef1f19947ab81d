package derive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/answers"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/transform"
)

var (
	rowAsValue = metadata.Stage{Module: "row-as-value", Tables: []string{"table"}}
	routeByRow = metadata.Stage{Module: "route-by-row", Tables: []string{"table"}}
)

// tableFlow is a flow with the topics source and out, and a table of one partition.
type tableFlow struct {
	*flow
	source, table *fakePartition
	unreachable   atomic.Bool // the table
}

func (b *builtins) newTableFlow(t *testing.T, maxBytes int64, others ...string) *tableFlow {
	topics := map[string]int{"source": 1, "out": 1}
	for _, name := range others {
		topics[name] = 1
	}
	f := &tableFlow{flow: b.newFlow(t, topics), table: newPartition("table/0")}
	f.source = f.at("source", 0)
	f.apply(metadata.CreateTopic{Name: "table", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}})
	tables := lookup.NewManager(lookup.Options{
		Log: f, Image: f.image.Load, Store: f.options.State.Store, Unpack: f.options.Budget, Logger: f.options.Logger, MaxBytes: maxBytes,
	})
	t.Cleanup(func() {
		f.manager.Close()
		tables.Close()
	})
	f.options.Loader.UseTables(tables)
	f.options.AnswerLogs = answerLogs{f.cluster}
	f.options.OnSettled = func() {}
	f.options.Halt = func(context.Context, metadata.HaltDerivation) error { return nil }
	f.restart()
	return f
}

func (f *tableFlow) Fetch(
	ctx context.Context, _ *metadata.Topic, offsets []int64, wait time.Duration, visit func(int32, *lookup.Fetched) error,
) error {
	select {
	case <-f.table.Advanced(offsets[0]):
	case <-time.After(wait):
	case <-ctx.Done():
	}
	got, err := f.table.FetchDurable(nil, offsets[0], step.SegmentBytes)
	return errors.Join(err, visit(0, &lookup.Fetched{Batches: got.Batches, Next: got.Next, End: got.HighWatermark}))
}

func (f *tableFlow) End(context.Context, string, int32, bool) (int64, error) {
	if f.unreachable.Load() {
		return 0, errors.New("no leader")
	}
	return f.table.DurableEnd(), nil
}

func (*tableFlow) Truncated(context.Context, string, int32, int32, int64) (bool, error) {
	return false, nil
}

func (f *tableFlow) put(key, value string) { f.table.produce(f.t, keyed(key, value)) }

func keyed(key, value string) record.Record {
	return record.Record{Timestamp: epoch, Key: []byte(key), Value: []byte(value)}
}

func (f *tableFlow) id() uint64 { return f.image.Load().Derivation("out").ID }

func (f *tableFlow) answerLog() *fakePartition { return f.at(answerLogOf(f.id()), 0) }

// awaitDone waits until the position of the last record is saved and the answer log is empty.
func (f *tableFlow) awaitDone() {
	f.t.Helper()
	f.await("the position is saved and the answers are deleted", func() bool {
		if saved, _ := f.source.savedPosition(step.Origin(f.id(), 0)); saved < f.source.DurableEnd() {
			return false
		}
		b := f.answerLog().Bounds()
		return b.LogStart == b.HighWatermark && f.progress("out")[0].Lag == 0 && !f.killed.Load()
	})
}

func (f *tableFlow) awaitError(text string) {
	f.t.Helper()
	f.await("the error "+text, func() bool { return strings.Contains(f.progress("out")[0].Err, text) })
}

// answerLogs keeps each answer log in a topic of the cluster.
type answerLogs struct{ *cluster }

func answerLogOf(id uint64) string { return fmt.Sprint("answers-", id) }

func (j answerLogs) Exists(id uint64) bool {
	_, err := j.Topic(answerLogOf(id))
	return err == nil
}

func (j answerLogs) Create(_ context.Context, d *metadata.Derivation, number int32) error {
	j.grow(answerLogOf(d.ID), int(number)+1)
	return nil
}

func (j answerLogs) Open(id uint64, number int32) (AnswerLog, answers.Fetch, error) {
	p := j.at(answerLogOf(id), int(number))
	return p, func(_ context.Context, offset int64) ([]byte, int64, error) {
		f, err := p.FetchDurable(nil, max(offset, p.Bounds().LogStart), step.SegmentBytes)
		return f.Batches, f.Next, err
	}, nil
}

func (p *fakePartition) DeleteRecords(_ context.Context, before int64) (int64, error) {
	p.set(func() { p.logStart = max(p.logStart, before) })
	return p.Bounds().LogStart, nil
}

func TestLookups(t *testing.T) {
	b := loadBuiltins(t)
	for name, test := range map[string]func(*testing.T, *builtins){
		"routes under kills": testRoutesUnderKills, "state under kills": testStateUnderKills,
		"pending writes of a replaced version": testReplacedLookup, "large rows": testLargeRows,
		"unavailable table": testUnavailableTable, "fenced leader": testFencedAnswerLog, "refused range": testRefusedRange,
	} {
		t.Run(name, func(t *testing.T) { test(t, b) })
	}
}

// underKills sends records for a few keys, and kills the derivation after a few appends. All rows change with every batch
// and every kill. The restart finds more records than the first attempt, so its segments are others.
func (f *tableFlow) underKills(row func(*rand.Rand) string) (sent []string) {
	const keys = 3
	random := rand.New(rand.NewPCG(1, 2))
	send := func() {
		var records []record.Record
		for key := range keys {
			f.put(fmt.Sprint(key), row(random))
		}
		for range 1 + random.IntN(8) {
			sent = append(sent, fmt.Sprint("record", len(sent)))
			records = append(records, keyed(fmt.Sprint(random.IntN(keys)), sent[len(sent)-1]))
		}
		f.source.produce(f.t, records...)
	}
	for range 40 {
		for f.alive.Store(1 + random.Int64N(7)); !f.killed.Load(); {
			send()
			for !f.killed.Load() && f.progress("out")[0].Lag > 0 {
			}
		}
		send()
		f.restart()
	}
	f.awaitDone()
	return sent
}

func testRoutesUnderKills(t *testing.T, b *builtins) {
	f := b.newTableFlow(t, 1<<20, "a", "b")
	f.derive("source", "out", 0, routeByRow)
	sent := f.underKills(func(random *rand.Rand) string { return []string{"a", "b", "out", "missing"}[random.IntN(4)] })
	got := slices.Concat(f.at("a", 0).values(t), f.at("b", 0).values(t), f.at("out", 0).values(t))
	if slices.Sort(got); len(slices.Compact(slices.Clone(got))) != len(got) {
		t.Errorf("some records are stored twice: %q", got)
	}
	a := account.Sum(slices.Collect(maps.Values(f.manager.Accounts(f.id()))))
	if a.Stored.Records != int64(len(got)) || a.Failed.Records != int64(len(sent)-len(got)) {
		t.Errorf("%d of %d records are stored, but the account is %+v", len(got), len(sent), a)
	}
}

// testStateUnderKills: the state has exactly the rows that the output has.
func testStateUnderKills(t *testing.T, b *builtins) {
	const values = 300
	f := b.newTableFlow(t, 1<<20)
	f.derive("source", "out", 0, rowAsValue, builtinStage("unique", `{"by":"value.n","within":"36500d"}`))
	f.underKills(func(random *rand.Rand) string { return fmt.Sprintf(`{"n":%d}`, random.IntN(values)) })
	var want []string
	for n := range values {
		want = append(want, fmt.Sprintf(`{"n":%d}`, n))
		f.source.produce(t, keyed("no row", want[n]))
	}
	f.awaitDone()
	wantValues(t, "out", slices.Sorted(slices.Values(f.at("out", 0).values(t))), slices.Sorted(slices.Values(want))...)
}

func testReplacedLookup(t *testing.T, b *builtins) {
	f := b.newTableFlow(t, 1<<20, "a", "b")
	full := f.at("b", 0)
	full.noRoom = errors.New("full")
	f.put("1", "a")
	f.put("2", "b")
	f.source.produce(t, keyed("1", "first"), keyed("2", "second"))
	f.derive("source", "out", 0, routeByRow)
	f.awaitError("full")
	f.put("1", "b")
	f.put("2", "a")
	f.apply(metadata.PutDerivation{Name: "out", Topic: "source", Output: "out", Retire: true, Stages: []metadata.Stage{builtinStage("filter", `{"keep":"not (value.n > 1)"}`)}})
	full.set(func() { full.noRoom = nil })
	f.source.produce(t, keyed("1", "{}"))
	f.awaitDone()
	wantValues(t, "a", f.at("a", 0).values(t), "first")
	wantValues(t, "b", full.values(t), "second")
	wantValues(t, "out", f.at("out", 0).values(t), "{}")
}

// testLargeRows: one batch with more answers than an entry may have becomes several entries.
func testLargeRows(t *testing.T, b *builtins) {
	const rows, rowBytes = 60, 200 << 10
	f := b.newTableFlow(t, 1<<30)
	var records []record.Record
	var want []string
	for n := range rows {
		row := strings.Repeat(fmt.Sprintf("%02d", n), rowBytes/2)
		f.put(fmt.Sprint(n), row)
		records, want = append(records, keyed(fmt.Sprint(n), "{}")), append(want, `{"row":"`+row+`"}`)
	}
	f.source.produce(t, records...)
	stage := builtinStage("lookup", `{"table":"table","into":"row","rows":"text"}`)
	stage.Tables = []string{"table"}
	f.derive("source", "out", 0, stage)
	f.awaitDone()
	if got := f.at("out", 0).values(t); !slices.Equal(got, want) {
		t.Errorf("the output has %d records, which are not the %d rows", len(got), len(want))
	}
	if largest := f.answerLog().largest; largest > rows*rowBytes/2 {
		t.Errorf("an entry has %d bytes", largest)
	}
}

func testUnavailableTable(t *testing.T, b *builtins) {
	f := b.newTableFlow(t, 1000)
	f.put("1", "row")
	f.source.produce(t, keyed("1", "no row"))
	f.unreachable.Store(true)
	f.derive("source", "out", 0, rowAsValue)
	f.awaitError(`table "table" is unavailable: its end is unknown`)
	f.unreachable.Store(false)
	f.awaitDone()

	f.put("2", strings.Repeat("x", 1000))
	f.source.produce(t, keyed("1", "no row"))
	f.awaitError("--max-table-bytes")
	wantValues(t, "over the quota", f.at("out", 0).values(t), "row")
	f.table.produce(t, record.Record{Timestamp: epoch, Key: []byte("2")})
	f.awaitDone()
	wantValues(t, "out", f.at("out", 0).values(t), "row", "row")
}

// testFencedAnswerLog: a leader that cannot store its answers writes no outputs.
func testFencedAnswerLog(t *testing.T, b *builtins) {
	f := b.newTableFlow(t, 1<<20)
	f.put("1", "row")
	f.derive("source", "out", 0, rowAsValue)
	f.source.produce(t, keyed("1", "no row"))
	f.awaitDone()
	_, _, err := f.answerLog().Claim(t.Context(), partition.Fence{Epoch: 2}, "")
	f.check(err)
	f.source.produce(t, keyed("1", "no row"))
	f.awaitError("another leader is known")
	wantValues(t, "out", f.at("out", 0).values(t), "row")
}

// testRefusedRange: the answers of a range that a destination's pipeline refuses do not outlast a correction of the row.
func testRefusedRange(t *testing.T, b *builtins) {
	f := b.newTableFlow(t, 1<<20)
	f.options.Write = func(ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error)) error {
		if by.Data = outputs[0].Data(); bytes.Contains(by.Data, []byte("wrong")) {
			return errors.New("refused")
		}
		_, err := f.at("out", 0).Append(ctx, by)
		done(outputs[0], err)
		return nil
	}
	f.restart()
	f.put("1", "wrong")
	f.source.produce(t, keyed("1", "no row"))
	f.derive("source", "out", 0, rowAsValue)
	f.awaitError("refused")
	f.put("1", "right")
	f.awaitDone()
	wantValues(t, "out", f.at("out", 0).values(t), "right")
}
