package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const (
	clientTopic                   = "load"
	clientRecords, clientValueLen = 100_000, 1000
)

// clientRun writes clientRecords to one partition and reads them, and returns the seconds that each takes.
type clientRun func(b *testing.B, c *client.Client) (produce, consume float64)

// BenchmarkClients runs each client with its defaults, in turns with the raw binary API. Python and TypeScript need what their
// test.sh installs.
func BenchmarkClients(b *testing.B) {
	const python, ts = "../../sdk/client/python/", "../../sdk/client/ts/"
	b.Run("go", againstRaw(runGo))
	b.Run("python", againstRaw(runScript(python+".venv", python+".venv/bin/python", python+"bench.py")))
	b.Run("typescript", againstRaw(runScript(ts+"dist", "node", ts+"bench.js")))
}

// againstRaw reports medians.
func againstRaw(run clientRun) func(*testing.B) {
	return func(b *testing.B) {
		c := harness.Start(b, harness.Options{}).Client(b)
		inNewTopic := func(run clientRun) (produce, consume float64) {
			fillTopic(b, c, clientTopic, 1, 0)
			defer func() { succeed(b, c.DeleteTopic(b.Context(), clientTopic)) }()
			return run(b, c)
		}
		inNewTopic(runRaw) // warms the broker up
		samples := map[string][]float64{}
		for b.Loop() {
			const megabytes = clientRecords * clientValueLen / 1e6
			rawProduce, rawConsume := inNewTopic(runRaw)
			produce, consume := inNewTopic(run)
			for unit, value := range map[string]float64{
				"produce-MB/s": megabytes / produce, "produce/raw": rawProduce / produce, "consume-MB/s": megabytes / consume, "consume/raw": rawConsume / consume,
			} {
				samples[unit] = append(samples[unit], value)
			}
		}
		for unit, values := range samples {
			slices.Sort(values)
			b.ReportMetric(values[len(values)/2], unit)
		}
	}
}

func succeed(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}

// runRaw posts one ready-made batch of a Producer's largest size again and again over one connection, and fetches batches without
// checking or decoding them.
func runRaw(b *testing.B, c *client.Client) (produce, consume float64) {
	const perBatch = 500
	batch := recordtest.Batch(b, slices.Repeat([]string{strings.Repeat("x", clientValueLen)}, perBatch)...)
	began := time.Now()
	for range clientRecords / perBatch {
		_, err := c.ProduceBatches(b.Context(), clientTopic, 0, batch)
		succeed(b, err)
	}
	written := time.Now()
	for next := int64(0); next < clientRecords; {
		got, err := c.FetchPartition(b.Context(), client.PartitionFetch{Topic: clientTopic, Offset: strconv.FormatInt(next, 10), MaxBytes: 1 << 20})
		succeed(b, err)
		next = got.Partitions[0].NextOffset
		got.Release()
	}
	return written.Sub(began).Seconds(), time.Since(written).Seconds()
}

func runGo(b *testing.B, c *client.Client) (produce, consume float64) {
	p, err := client.NewProducer(b.Context(), c, client.ProducerOptions{Topic: clientTopic})
	succeed(b, err)
	k, err := client.NewConsumer(b.Context(), c, client.ConsumerOptions{Topic: clientTopic})
	succeed(b, err)
	r := client.Record{Value: []byte(strings.Repeat("x", clientValueLen))}
	began := time.Now()
	for range clientRecords {
		succeed(b, p.Send(b.Context(), r, nil))
	}
	succeed(b, p.Close(b.Context()))
	return time.Since(began).Seconds(), readAll(b, clientRecords, k.Poll).Seconds()
}

func runScript(needs, interpreter, script string) clientRun {
	return func(b *testing.B, c *client.Client) (produce, consume float64) {
		if _, err := os.Stat(needs); err != nil {
			b.Skipf("run the client's test.sh first: %v", err)
		}
		out, err := exec.CommandContext(b.Context(), interpreter, script, c.Server(), clientTopic, strconv.Itoa(clientRecords)).CombinedOutput()
		if err == nil {
			_, err = fmt.Sscan(string(out), &produce, &consume)
		}
		if err != nil {
			b.Fatalf("%s: %v\n%s", script, err, out)
		}
		return produce, consume
	}
}
