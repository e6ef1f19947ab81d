package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/stream/builtin"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// stage is a pipeline of one guest.
type stage struct{ name, guest, config string }

// stages are what transforms measures. The configurations are for the keys of package load, and the values of logLine and
// personLine.
var stages = []stage{
	{"router by key, C", "router.c", `{"prefix": "by-kind-"}`},
	{"key filter, Rust", "filter.rs", `{"prefix": "key-"}`},
	{"key filter, Go", "filter.go", `{"prefix": "key-"}`},
	{"value filter, C", "filter.c", filterConfig},
	{"`filter` by key", "filter", `{"keep": "key startsWith 'key-'"}`},
	{"`filter` by a field", "filter", `{"keep": "value.level == 'error'"}`},
	{"`route` by a field, none routed", "route", `{"routes": [{"when": "value.level == 'fatal'", "to": "alerts"}]}`},
	{"`validate`", "validate", `{"schema": {"required": ["message", "level"], "properties": {"level": {"type": "string"}}}}`},
	{"`sample` of all keys", "sample", `{"percent": 100}`},
	{"`dedupe` by the value", "dedupe", `{"by": "value"}`},
	{"transform, C", "transform.c", `{}`},
	{"transform, Rust", "transform.rs", `{}`},
	{"`redact` a field", "redact", `{"mask": ["card"]}`},
	{"`pii`", "pii", `{}`},
}

// changing are those of stages that change records with addresses and card numbers.
var changing = stages[len(stages)-4:]

// reshaping are stages that change every record.
var reshaping = []stage{
	{"`project` two fields", "project", `{"fields": {"text": "message", "level": "level"}}`},
	{"`enrich` by a field", "enrich", `{"by": "value.level", "table": {"error": 3}, "otherwise": 6, "field": "severity"}`},
	{"`convert` to CSV", "convert", `{"to": "csv", "columns": ["level", "message"]}`},
}

// measured is what a workload took of a broker.
type measured struct {
	rate float64 // k records/s
	cpu  float64 // microseconds of the broker's processor time for a batch
}

// transforms measures what a pipeline of one guest costs on write and on fetch: the same load on the same topic
// without one. Topics and segments are thus the same, and only the pipeline is not.
func transforms(ctx context.Context, r *runner) (err error) {
	guests, err := buildGuests(ctx, r.dir)
	if err != nil {
		return err
	}
	p, err := r.start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	for name, file := range guests {
		wasm, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("run this at the top of the repository: %w", err)
		}
		if _, err := p.Client.PutModule(ctx, name, wasm); err != nil {
			return err
		}
	}
	for _, name := range builtin.Names() {
		wasm, err := builtin.Module(name)
		if err != nil {
			return err
		}
		if _, err := p.Client.PutModule(ctx, name, wasm); err != nil {
			return err
		}
	}
	for _, size := range []int{1 << 10, 100} {
		for _, t := range transformTables(size) {
			if err := r.transformsOf(ctx, p, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// transformTable is about records of one size and kind.
type transformTable struct {
	size   int
	kind   string
	value  func(*rand.Rand, []byte)
	stages []stage
}

func transformTables(size int) []transformTable {
	return []transformTable{
		{size, "that no module changes", logLine, stages},
		{size, "of which half are changed", personLine, changing},
		{size, "of which all are changed", logLine, reshaping},
	}
}

func (r *runner) transformsOf(ctx context.Context, p *process, t transformTable) error {
	const connections = 4
	topic := fmt.Sprintf("records-%d-%d", t.size, len(t.stages))
	title := fmt.Sprintf("Records of %d B %s", t.size, t.kind)
	t.stages = slices.DeleteFunc(slices.Clone(t.stages), func(s stage) bool { return !r.rows.MatchString(title + ": " + s.name) })
	if len(t.stages) == 0 {
		return nil
	}
	if err := p.topic(ctx, topic, connections, "relaxed"); err != nil {
		return err
	}
	o := p.options(topic, connections, connections, r.each)
	o.RecordBytes, o.Value = t.size, t.value
	if err := warmUp(ctx, o); err != nil {
		return err
	}
	fmt.Printf("\n%s:\n\n| Module | Write, k records/s | Ratio | CPU time per batch, µs | Fetch, k records/s | Ratio |\n"+
		"|---|---|---|---|---|---|\n", title)
	write, fetch := make([][]measured, len(t.stages)+1), make([][]measured, len(t.stages)+1)
	for _, way := range []struct { // fetch first, while the topic has what no guest has changed
		of  [][]measured
		run func(context.Context, load.Options, *stage) (measured, error)
	}{{fetch, p.seenThrough}, {write, p.through}} {
		for range r.rounds {
			for i := range way.of {
				var s *stage // the first one has no pipeline
				if i > 0 {
					s = &t.stages[i-1]
				}
				m, err := way.run(ctx, o, s)
				if err != nil {
					return err
				}
				way.of[i] = append(way.of[i], m)
			}
		}
	}
	for i := range write {
		name := "none"
		if i > 0 {
			name = t.stages[i-1].name
		}
		fmt.Printf("| %s | %.0f | %s | %.0f | %.0f | %s |\n", name,
			measure.Median(rates(write[i])), measure.Ratio(rates(write[0]), rates(write[i])),
			measure.Median(each(write[i], func(m measured) float64 { return m.cpu })),
			measure.Median(rates(fetch[i])), measure.Ratio(rates(fetch[0]), rates(fetch[i])))
	}
	return nil
}

func rates(m []measured) []float64 { return each(m, func(m measured) float64 { return m.rate }) }

// through produces through a stage, or none.
func (p *process) through(ctx context.Context, o load.Options, s *stage) (measured, error) {
	if s != nil {
		if _, err := p.Client.SetPipeline(ctx, o.Topic, s.spec()); err != nil {
			return measured{}, err
		}
		defer func() { _ = p.Client.DeletePipeline(ctx, o.Topic) }() // the next one replaces it, or fails
	}
	return p.measure(ctx, o, load.Produce)
}

// seenThrough fetches through a stage, or none. Records count as the topic has them, not as what is left of them.
func (p *process) seenThrough(ctx context.Context, o load.Options, s *stage) (measured, error) {
	if s != nil {
		view := o.Topic + "-" + s.guest
		if _, err := p.Client.PutView(ctx, view, o.Topic, s.spec()); err != nil {
			return measured{}, err
		}
		o.Topic = view
	}
	return p.measure(ctx, o, func(ctx context.Context, o load.Options) (load.Result, error) { return load.Fetch(ctx, o, 1<<20) })
}

func (p *process) measure(ctx context.Context, o load.Options, run func(context.Context, load.Options) (load.Result, error)) (measured, error) {
	first := o
	first.Duration = 100 * time.Millisecond // instances start, their memory grows
	if _, err := run(ctx, first); err != nil {
		return measured{}, err
	}
	before := measure.ProcessorTime(p.Pid())
	res, err := run(ctx, o)
	if err != nil {
		return measured{}, err
	}
	return measured{
		rate: float64(res.Records) / res.Elapsed.Seconds() / 1000,
		cpu:  float64((measure.ProcessorTime(p.Pid()) - before).Microseconds()) / float64(res.Batches),
	}, nil
}

func (s stage) spec() []client.Stage {
	return []client.Stage{{Module: s.guest, Config: json.RawMessage(s.config)}}
}

// transformed makes a topic with a pipeline of one prebuilt guest.
func (p *process) transformed(ctx context.Context, name, file, config string, partitions int32) error {
	wasm, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("run this at the top of the repository: %w", err)
	}
	if err := p.topic(ctx, name, partitions, "relaxed"); err != nil {
		return err
	}
	if _, err := p.Client.PutModule(ctx, name, wasm); err != nil {
		return err
	}
	_, err = p.Client.SetPipeline(ctx, name, []client.Stage{{Module: name, Config: json.RawMessage(config)}})
	return err
}

// logLine fills a value with JSON; every second line is an error, which it says at its end.
func logLine(rng *rand.Rand, dst []byte) {
	line(rng, dst, `","level":"info_"}`, `","level":"error"}`)
}

// personLine is logLine, and every second line has an address and a card number.
func personLine(rng *rand.Rand, dst []byte) {
	line(rng, dst, `","from":"nobody","level":"info_"}`, `","from":"ann@x.org","card":"4000123412341234","level":"error"}`)
}

// line fills a value with a message that ends in one of two ways.
func line(rng *rand.Rand, dst []byte, tails ...string) {
	tail := tails[rng.IntN(len(tails))]
	n := copy(dst, `{"message":"`)
	load.Noise(rng, dst[n:len(dst)-len(tail)])
	copy(dst[len(dst)-len(tail):], tail)
}
