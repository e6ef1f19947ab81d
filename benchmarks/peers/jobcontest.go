package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// jobContest measures jobs on the peers.
type jobContest struct {
	*contest
	flushes []string // Wasmill's topics are measured with each of these settings
	rate    int      // events per second while latency is measured; 0 skips that
	costs   bool     // measure only at that rate, and count the work of the servers
}

// side is one product and configuration in a job.
type side struct {
	host           jobHost
	sync           bool
	product, notes string
}

func (s side) String() string { return s.product + ", " + s.notes }

// jobResult holds the samples of a job, indexed like its sides.
type jobResult struct {
	job       job
	sides     []side
	kafka     int // index of the side that the others are compared with; -1 if there is none
	rate      int
	saturated result
	paced     result
}

func (c jobContest) sides(j job) (all []side, kafkaIndex int) {
	kafkaIndex = -1
	for _, p := range c.peers {
		switch host := p.(type) {
		case *kafka:
			product := host.name()
			if j.python {
				product += " + confluent-kafka"
			} else if j.streams != "" {
				product += " + Streams"
			}
			notes := "no fsync"
			if j.synced {
				notes = "fsync"
			}
			kafkaIndex, all = len(all), append(all, side{host, j.synced, product, notes})
		case jobHost:
			for _, flush := range c.flushes {
				all = append(all, side{host, flush == "fsync", host.name(), flush})
			}
		}
	}
	return all, kafkaIndex
}

func (c jobContest) measure(ctx context.Context, j job, e *events) (r jobResult, err error) {
	if err := c.fillCache(ctx); err != nil {
		return r, err
	}
	r.job, r.rate = j, c.rate
	r.sides, r.kafka = c.sides(j)
	var saturated, paced []entrant
	var ratios []ratio
	for i, s := range r.sides {
		input := topic{name: fmt.Sprintf("%s-%d", j.name, i), partitions: j.partitions, sync: s.sync}
		var f *flow
		if f, err = startFlow(ctx, s.host, j, input, e); err != nil {
			return r, fmt.Errorf("%s: %w", s, err)
		}
		defer func() { err = errors.Join(err, f.close(ctx)) }()
		settled := func(s sample, err error) (sample, error) { return s, errors.Join(err, settle(ctx)) }
		saturated = append(saturated, entrant{s.String(), func() (sample, error) { return settled(f.saturate(c.each)) }})
		pace := func() (sample, error) { return f.pace(c.rate, c.each) }
		paced = append(paced, entrant{s.String(), func() (sample, error) {
			if c.costs {
				return settled(f.counted(pace))
			}
			return settled(pace())
		}})
		if r.kafka >= 0 && i != r.kafka {
			ratios = append(ratios, ratio{i, r.kafka})
		}
	}
	if !c.costs {
		if r.saturated, err = c.method.run(saturated, ratios); err != nil || c.rate == 0 {
			return r, err
		}
	}
	r.paced, err = c.method.run(paced, nil)
	return r, err
}

func milliseconds(quantile float64) func(sample) float64 {
	return func(s sample) float64 { return s.percentile(quantile).Seconds() * 1e3 }
}

func processorOf(s sample) float64 { return s.processor }
func clientsOf(s sample) float64   { return s.clients }
func memoryOf(s sample) float64    { return s.memory }
func diskOf(s sample) float64      { return s.disk }

// cpuToKafka formats the CPU time of a side relative to Kafka's.
func (r jobResult) cpuToKafka(rounds result, side int) string {
	if r.kafka >= 0 && side != r.kafka {
		return rounds.cpuCell(ratio{side, r.kafka})
	}
	return "-"
}

// print writes a Markdown table with a row per side.
func (r jobResult) print(w io.Writer) {
	fmt.Fprintf(w, "`%s`: %s. %d rounds at full speed", r.job.name, r.job.what, r.saturated.rounds)
	if r.paced.rounds > 0 {
		fmt.Fprintf(w, ", %d at %d records per second", r.paced.rounds, r.rate)
	}
	fmt.Fprint(w, ".\n\n")
	fmt.Fprintln(w, "| System | Records per second | Ratio to Kafka | p50, ms | p99, ms | Server CPU per record, µs "+
		"| CPU ratio to Kafka | Client CPU per record, µs | Memory, MB | Disk writes per record, B |")
	fmt.Fprintln(w, strings.Repeat("|---", 10)+"|")
	for i, s := range r.sides {
		full, toKafka, p50, p99 := r.saturated.samples[i], "-", "-", "-"
		if r.kafka >= 0 && i != r.kafka {
			toKafka = r.saturated.ratioCell(ratio{i, r.kafka})
		}
		if r.paced.rounds > 0 {
			tail := measure.MedianInterval(each(r.paced.samples[i], milliseconds(.99)))
			p50 = median(r.paced.samples[i], milliseconds(.5), "")
			p99 = fmt.Sprintf("%s (%s–%s)%s", rounded(tail.Median), rounded(tail.Low), rounded(tail.High), r.paced.coldMark(i))
		}
		fmt.Fprintln(w, "|", strings.Join([]string{
			s.String(), median(full, rateOf, "k") + r.saturated.coldMark(i), toKafka, p50, p99, median(full, processorOf, ""),
			r.cpuToKafka(r.saturated, i), median(full, clientsOf, ""), median(full, memoryOf, ""), median(full, diskOf, ""),
		}, " | "), "|")
	}
	fmt.Fprintln(w)
}
