//go:build linux

package postgres

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// BenchmarkSink reports the records per CPU-second of the broker, of the server, and of both. Run it with -benchtime=300000x.
// The keys are random among twice as many as there are records, so that few changes are collapsed.
func BenchmarkSink(b *testing.B) {
	s, databases := startServer(b), 0
	for _, c := range []struct {
		cleanup    string
		partitions int32
	}{{keep, 1}, {compact, 1}, {compact, 4}} {
		b.Run(fmt.Sprintf("%s/partitions=%d", c.cleanup, c.partitions), func(b *testing.B) {
			databases++
			f := newFixture(b, s, fmt.Sprint("speed", databases))
			f.run(harness.Options{})
			f.topic("t", c.cleanup, c.partitions)
			producer := must(client.NewProducer(b.Context(), f.client, client.ProducerOptions{Topic: "t"}))(b)
			for n := range b.N {
				id := rand.IntN(2 * b.N)
				value := fmt.Appendf(nil, `{"id":%d,"customer":%d,"status":"shipped","amount":%d.25,"note":"order number %d"}`, id, n%1000, n%500, n)
				check(b, producer.Send(b.Context(), client.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: value}, nil))
			}
			check(b, producer.Close(b.Context()))
			broker, server := cpuSeconds(f.broker.Pid()), cpuSeconds(s.processes(b)...)
			b.ResetTimer()
			f.sink("t", "")
			f.drain("t")
			b.StopTimer()
			broker, server = cpuSeconds(f.broker.Pid())-broker, cpuSeconds(s.processes(b)...)-server
			b.ReportMetric(float64(b.N)/broker, "records/broker-CPU-s")
			b.ReportMetric(float64(b.N)/server, "records/server-CPU-s")
			b.ReportMetric(float64(b.N)/(broker+server), "records/CPU-s")
		})
	}
}

// cpuSeconds includes the children that have ended.
func cpuSeconds(processes ...int) (seconds float64) {
	const firstField, ticksPerSecond = 11, 100
	for _, id := range processes {
		if fields := statOf(fmt.Sprintf("/proc/%d/stat", id)); len(fields) > 0 {
			for _, field := range fields[firstField:][:4] {
				ticks, _ := strconv.ParseFloat(field, 64)
				seconds += ticks / ticksPerSecond
			}
		}
	}
	return seconds
}
