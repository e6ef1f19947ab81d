package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// table prints what was measured, row by row.
type table struct {
	peers []peer // Wasmill first
}

// ratio names two peers by index.
type ratio struct{ of, to int }

// ratios compares Wasmill with each other product, and its Kafka listener with its HTTP API and with Kafka.
func (t table) ratios() (all []ratio) {
	for i := 1; i < len(t.peers); i++ {
		if _, isListener := t.peers[i].(listener); !isListener {
			all = append(all, ratio{0, i})
			continue
		}
		all = append(all, ratio{i, 0})
		for j, p := range t.peers {
			if _, isKafka := p.(*kafka); isKafka {
				all = append(all, ratio{i, j})
			}
		}
	}
	return all
}

// cpuRatios compares the Kafka listener with Kafka, if both run.
func (t table) cpuRatios() []ratio {
	return slices.DeleteFunc(t.ratios(), func(r ratio) bool { return r.of == 0 || r.to == 0 })
}

func (t table) head() {
	fmt.Print("| Workload |")
	for _, p := range t.peers {
		fmt.Printf(" %s |", p.name())
	}
	ratios := t.ratios()
	for _, r := range ratios {
		fmt.Printf(" %s / %s |", t.peers[r.of].name(), t.peers[r.to].name())
	}
	cpuRatios := len(t.cpuRatios())
	fmt.Println(" p50 / p99, µs | CPU time per record, µs |" + strings.Repeat(" CPU ratio to Kafka |", cpuRatios) + " Rounds |")
	fmt.Println("|---" + strings.Repeat("|---", len(t.peers)+len(ratios)+cpuRatios+3) + "|")
}

// row prints the samples of each peer; one without any did not take part.
func (t table) row(w workload, res result) {
	samples := res.samples
	cells := []string{fmt.Sprintf("`%s`: %s", w.name, w)}
	for i, of := range samples {
		cells = append(cells, median(of, rateOf, w.unit())+res.coldMark(i))
	}
	for _, r := range t.ratios() {
		cells = append(cells, res.ratioCell(r))
	}
	var latencies, processor []string
	for _, of := range samples {
		latencies = append(latencies, quantile(of, .5)+" / "+quantile(of, .99))
		processor = append(processor, median(of, processorOf, ""))
	}
	cells = append(cells, strings.Join(latencies, "; "), strings.Join(processor, "; "))
	for _, r := range t.cpuRatios() {
		cells = append(cells, res.cell(r, processorOf))
	}
	cells = append(cells, strconv.Itoa(res.rounds))
	fmt.Println("| " + strings.Join(cells, " | ") + " |")
}

func each(samples []sample, value func(sample) float64) []float64 {
	out := make([]float64, len(samples))
	for i, s := range samples {
		out[i] = value(s)
	}
	return out
}

// quantile is that of the requests; a dash where records were not sent in requests of ours.
func quantile(samples []sample, q float64) string {
	if len(samples) == 0 || len(samples[0].latencies) == 0 {
		return "-"
	}
	return median(samples, func(s sample) float64 { return float64(s.percentile(q).Microseconds()) }, "")
}

// median formats the median of a value, or a dash if nothing was measured.
func median(samples []sample, value func(sample) float64, unit string) string {
	if len(samples) == 0 {
		return "-"
	}
	return strings.TrimSpace(rounded(measure.MedianInterval(each(samples, value)).Median) + " " + unit)
}

// rounded formats a figure with at least three significant digits.
func rounded(v float64) string {
	digits := 0
	for limit := 100.0; v > 0 && v < limit && digits < 4; limit /= 10 {
		digits++
	}
	return fmt.Sprintf("%.*f", digits, v)
}
