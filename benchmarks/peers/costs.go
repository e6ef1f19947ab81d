package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// brokerCounts are the columns of the cost table that come from Wasmill's metrics.
var brokerCounts = []struct {
	title, metric string
	unit          float64
}{
	{"Allocated KB", "go_gc_heap_allocs_bytes_total", 1e3},
	{"Partition syncs", "wasmill_log_syncs_total", 1},
	{"Raft entries", "wasmill_log_appended_entries_total", 1},
	{"Peer calls", "wasmill_cluster_peer_calls_total", 1},
}

// counts reads the counters of a job's servers, in the order of the cost table. Those that a peer lacks are NaN.
func (d *deployment) counts(ctx context.Context) ([]float64, error) {
	all := []float64{float64(measure.TransferCalls(d.pids...)), float64(measure.ContextSwitches(d.pids...))}
	var text []byte
	for _, b := range d.brokers {
		page, err := b.Client.Metrics(ctx)
		if err != nil {
			return nil, fmt.Errorf("read the metrics: %w", err)
		}
		text = append(text, page...)
	}
	for _, c := range brokerCounts {
		sum, found := measure.Metric(text, c.metric)
		if !found {
			sum = math.NaN()
		}
		all = append(all, sum/c.unit)
	}
	return all, nil
}

// counted takes a turn, and adds what the counters have gained per 1,000 records.
func (f *flow) counted(turn func() (sample, error)) (sample, error) {
	sent := f.sent
	before, err := f.counts(f.ctx)
	if err != nil {
		return sample{}, err
	}
	s, err := turn()
	if err == nil {
		s.counts, err = f.counts(f.ctx)
	}
	for i := range s.counts {
		s.counts[i] = (s.counts[i] - before[i]) * 1000 / float64(f.sent-sent)
	}
	return s, err
}

// printCosts writes a Markdown table with a row per side.
func (r jobResult) printCosts(w io.Writer) {
	fmt.Fprintf(w, "`%s`: %s. Costs of the servers per 1,000 records, in %d rounds at %d offered records per second.\n\n",
		r.job.name, r.job.what, r.paced.rounds, r.rate)
	titles := []string{"System", "Records per second", "p99, ms", "CPU, ms", "CPU ratio to Kafka", "Read and write calls", "Context switches"}
	for _, c := range brokerCounts {
		titles = append(titles, c.title)
	}
	fmt.Fprintln(w, "|", strings.Join(titles, " | "), "|")
	fmt.Fprintln(w, strings.Repeat("|---", len(titles))+"|")
	for i, s := range r.sides {
		samples := r.paced.samples[i]
		cells := []string{
			s.String(), median(samples, rateOf, "k") + r.paced.coldMark(i), median(samples, milliseconds(.99), ""),
			median(samples, processorOf, ""), r.cpuToKafka(r.paced, i),
		}
		for n, last := range samples[len(samples)-1].counts {
			if math.IsNaN(last) {
				cells = append(cells, "-")
			} else {
				cells = append(cells, median(samples, func(s sample) float64 { return s.counts[n] }, ""))
			}
		}
		fmt.Fprintln(w, "|", strings.Join(cells, " | "), "|")
	}
	fmt.Fprintln(w)
}
