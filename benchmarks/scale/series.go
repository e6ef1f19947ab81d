package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	settle   = 3 * time.Second // between work and the measurement of an idle broker
	idleFor  = 4 * time.Second // how long an idle broker is watched
	loadFor  = 2 * time.Second // how long requests are sent
	writers  = 16              // connections, where their number is not what is measured
	oneValue = 100             // bytes of a record
)

// series is something that there are more and more of.
type series struct {
	name  string
	sizes []int
	run   func(context.Context, *subject, *measurement) error
}

var allSeries = []series{
	{"partitions", []int{1, 16, 200, 1000, 4000}, partitions},
	{"topics", []int{1, 16, 200, 1000, 4000}, topics},
	{"modules", []int{1, 16, 200, 1000}, modules},
	{"connections", []int{1, 64, 1000, 5000}, connections},
	{"cluster", []int{1, 16, 200, 1000}, cluster},
}

func seriesNames() (names []string) {
	for _, s := range allSeries {
		names = append(names, s.name)
	}
	return names
}

// partitions makes one topic with n partitions.
func partitions(ctx context.Context, b *subject, m *measurement) error {
	err := m.cost(b, "make", func() error {
		_, err := b.Client.CreateTopic(ctx, client.TopicSpec{Name: "scale", Partitions: int32(m.n)})
		return err
	})
	if err != nil {
		return err
	}
	disk, err := b.diskMB()
	if err != nil {
		return err
	}
	m.note("disk", "MB", disk)
	return errors.Join(m.restart(ctx, b), m.idle(ctx, b), m.produce(ctx, b, writers, int32(m.n)))
}

// topics makes n topics whose write pipelines have the same module.
func topics(ctx context.Context, b *subject, m *measurement) error { return pipelines(ctx, b, m, 1) }

// modules makes n topics whose write pipelines each have a module of their own.
func modules(ctx context.Context, b *subject, m *measurement) error { return pipelines(ctx, b, m, m.n) }

// pipelines makes n topics with write pipelines, of so many distinct modules. They differ in a custom section, so that each is
// compiled and loaded by itself.
func pipelines(ctx context.Context, b *subject, m *measurement, distinct int) error {
	wasm, err := os.ReadFile("sdk/c/examples/router/router.wasm")
	if err != nil {
		return fmt.Errorf("run this at the top of the repository: %w", err)
	}
	for i := range distinct {
		const section = "\x00\x09\x08%08d" // custom, of 9 bytes: a name of 8
		if _, err := b.Client.PutModule(ctx, fmt.Sprint("router-", i), fmt.Appendf(wasm, section, i)); err != nil {
			return err
		}
	}
	err = m.cost(b, "make", func() error {
		for i := range m.n {
			name := fmt.Sprintf("topic-%d", i)
			if _, err := b.Client.CreateTopic(ctx, client.TopicSpec{Name: name}); err != nil {
				return err
			}
			stages := []client.Stage{{Module: fmt.Sprint("router-", i%distinct), Config: []byte(`{"prefix": "by-kind-"}`)}}
			if _, err := b.Client.SetPipeline(ctx, name, stages); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := m.scrape(ctx, b); err != nil {
		return err
	}
	return errors.Join(m.restart(ctx, b), m.idle(ctx, b))
}

// connections holds n idle connections, and then sends requests of one record over as many.
func connections(ctx context.Context, b *subject, m *measurement) (err error) {
	if _, err := b.Client.CreateTopic(ctx, client.TopicSpec{Name: "scale", Partitions: 4, Config: map[string]string{"flush": "relaxed"}}); err != nil {
		return err
	}
	var open []net.Conn
	closeAll := func() error {
		var errs []error
		for _, c := range open {
			errs = append(errs, c.Close())
		}
		open = nil
		return errors.Join(errs...)
	}
	defer func() { err = errors.Join(err, closeAll()) }()
	for range m.n {
		c, err := visit(b.Address())
		if err != nil {
			return err
		}
		open = append(open, c)
	}
	if err := m.idle(ctx, b); err != nil {
		return err
	}
	if err := closeAll(); err != nil {
		return err
	}
	return m.produce(ctx, b, m.n, 4)
}

// visit opens a connection and asks one thing over it.
func visit(address string) (net.Conn, error) {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintf(c, "GET /healthz HTTP/1.1\r\nHost: %s\r\n\r\n", address); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	answer, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return c, errors.Join(err, answer.Body.Close())
}

// cost measures the time and the processor time of what is done once.
func (m *measurement) cost(b *subject, name string, do func() error) error {
	before, err := b.cpu()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := do(); err != nil {
		return err
	}
	took := time.Since(began)
	after, err := b.cpu()
	m.note(name, "ms", milliseconds(took))
	m.note(name+" CPU time", "ms", milliseconds(after-before))
	return err
}

// restart ends the broker and starts it again.
func (m *measurement) restart(ctx context.Context, b *subject) error {
	began := time.Now()
	if err := b.stop(); err != nil {
		return err
	}
	m.note("stop", "ms", milliseconds(time.Since(began)))
	began = time.Now()
	if err := b.start(ctx); err != nil {
		b.Broker = nil
		return err
	}
	m.note("start", "ms", milliseconds(time.Since(began)))
	cpu, err := b.cpu()
	m.note("start CPU time", "ms", milliseconds(cpu))
	return err
}

// idle watches the broker while nobody asks for anything.
func (m *measurement) idle(ctx context.Context, b *subject) error {
	time.Sleep(settle)
	before, err := b.cpu()
	if err != nil {
		return err
	}
	time.Sleep(idleFor)
	u, err := b.usage(ctx)
	m.note("idle CPU", "% of a core", 100*float64(u.cpu-before)/float64(idleFor))
	m.note("memory", "MB", u.memory)
	m.note("open files", "", u.files)
	m.note("goroutines", "", u.routines)
	return err
}

// scrape reads the metrics as Prometheus does.
func (m *measurement) scrape(ctx context.Context, b *subject) error {
	var text []byte
	err := m.cost(b, "metrics", func() (err error) {
		text, err = b.Client.Metrics(ctx)
		return err
	})
	m.note("size of metrics", "kB", float64(len(text))/1000)
	return err
}

// produce sends requests of one record.
func (m *measurement) produce(ctx context.Context, b *subject, connections int, partitions int32) error {
	o := load.Options{
		Server: b.URL, Topic: "scale", Partitions: partitions, Connections: connections, RecordBytes: oneValue, BatchBytes: 1, Duration: loadFor,
	}
	before, err := b.cpu()
	if err != nil {
		return err
	}
	r, err := load.Produce(ctx, o)
	if err != nil {
		return err
	}
	after, err := b.cpu()
	if err != nil {
		return err
	}
	memory, err := b.memory()
	m.note("requests", "/s", float64(r.Batches)/r.Elapsed.Seconds())
	m.note("request CPU time", "us", float64((after-before).Microseconds())/float64(max(r.Batches, 1)))
	m.note("busy memory", "MB", memory)
	return err
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
