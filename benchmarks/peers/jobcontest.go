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
	http    bool     // also measure Wasmill's HTTP API
	costs   bool     // measure only at that rate, and count the work of the servers
}

// side is one product and configuration in a job.
type side struct {
	job            job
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

// sides returns the sides of a group of jobs. Kafka has one side, which runs the first job.
func (c jobContest) sides(group []job) (all []side, kafkaIndex int) {
	kafkaIndex = -1
	for _, p := range c.peers {
		if _, isHTTP := p.(*wasmill); isHTTP && !c.http {
			continue
		}
		switch host := p.(type) {
		case *kafka:
			j, product := group[0], host.name()
			if j.python {
				product += " + confluent-kafka"
			} else if j.streams != "" {
				product += " + Streams"
			}
			notes := "no fsync"
			if j.synced {
				notes = "fsync"
			}
			kafkaIndex, all = len(all), append(all, side{j, host, j.synced, product, notes})
		case jobHost:
			for _, j := range group {
				for _, flush := range c.flushes {
					all = append(all, side{j, host, flush == "fsync", host.name(), flush})
				}
			}
		}
	}
	return all, kafkaIndex
}

// measure runs a group of jobs in the same rounds. Call of for the result of each.
func (c jobContest) measure(ctx context.Context, group []job, e *events) (r jobResult, err error) {
	if err := c.fillCache(ctx); err != nil {
		return r, err
	}
	r.rate = c.rate
	r.sides, r.kafka = c.sides(group)
	var saturated, paced []entrant
	var ratios []ratio
	for i, s := range r.sides {
		name := fmt.Sprintf("%s on %s", s.job.name, s)
		input := topic{name: fmt.Sprintf("%s-%d", s.job.name, i), partitions: s.job.partitions, sync: s.sync}
		var f *flow
		if f, err = startFlow(ctx, s.host, s.job, input, e); err != nil {
			return r, fmt.Errorf("%s: %w", name, err)
		}
		defer func() { err = errors.Join(err, f.close(ctx)) }()
		saturated = append(saturated, entrant{name, settled(ctx, f, func() (sample, error) { return f.saturate(c.each) })})
		pace := func() (sample, error) { return f.pace(c.rate, c.each) }
		paced = append(paced, entrant{name, settled(ctx, f, func() (sample, error) {
			if c.costs {
				return f.counted(pace)
			}
			return pace()
		})})
		if r.kafka >= 0 && i != r.kafka {
			ratios = append(ratios, ratio{i, r.kafka})
		}
	}
	if !c.costs {
		if r.saturated, err = c.method.run(saturated, ratios); err != nil || c.rate == 0 || group[0].query != nil {
			return r, err
		}
	}
	r.paced, err = c.method.run(paced, nil)
	return r, err
}

// settled gives each turn of a flow the same conditions: the events of earlier turns are deleted, and nothing waits to be written
// to the disk.
func settled(ctx context.Context, f *flow, turn func() (sample, error)) func() (sample, error) {
	return func() (sample, error) {
		s, err := turn()
		if err != nil {
			return s, err
		}
		return s, errors.Join(f.purge(ctx), settle(ctx))
	}
}

// of reduces the result of a group to the sides of one job and Kafka's.
func (r jobResult) of(j job) jobResult {
	part := jobResult{job: j, kafka: -1, rate: r.rate}
	var kept []int
	for i, s := range r.sides {
		if i == r.kafka {
			part.kafka = len(kept)
		} else if s.job.name != j.name {
			continue
		}
		kept, part.sides = append(kept, i), append(part.sides, s)
	}
	part.saturated, part.paced = r.saturated.of(kept), r.paced.of(kept)
	return part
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
		return rounds.cell(ratio{side, r.kafka}, processorOf)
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
