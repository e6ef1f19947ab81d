package sqlbench

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// row has the samples of a query. The sample of a side that was left out or has failed is nil.
type row struct {
	query          string
	wasmill, flink *sample
}

// median returns the sample in the middle by its rate, or the slower of two.
func median(samples []sample) sample {
	slices.SortFunc(samples, func(a, b sample) int { return cmp.Compare(a.cpu-a.compiler, b.cpu-b.compiler) })
	return samples[len(samples)/2]
}

// figures returns the columns after the number of rows. A missing figure is NaN. The rates omit the time of JIT compilers,
// which a job that runs for days does not need.
func (r row) figures() []float64 {
	rate, mib := [2]float64{math.NaN(), math.NaN()}, [2]float64{math.NaN(), math.NaN()}
	for i, s := range []*sample{r.wasmill, r.flink} {
		if s != nil {
			rate[i], mib[i] = float64(s.Records)/(s.cpu-s.compiler).Seconds(), float64(s.peakBytes)/(1<<20)
		}
	}
	return []float64{rate[0], rate[1], rate[0] / rate[1], mib[0], mib[1], mib[0] / mib[1]}
}

// table formats the rows and their geometric means in Markdown. The means omit a query that only Flink has failed, and
// any other missing figure leaves its column without a mean.
func table(rows []row, unit string) string {
	var out strings.Builder
	out.WriteString("| Query | Rows | Wasmill, " + unit + "/CPU-s | Flink and Kafka, " + unit + "/CPU-s | Ratio " +
		"| Wasmill, peak MiB | Flink and Kafka, peak MiB | Ratio | JIT share |\n|---" + strings.Repeat("|--:", 8) + "|\n")
	means := []float64{1, 1, 1, 1, 1, 1}
	averaged := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.wasmill != nil && r.flink == nil })
	if len(averaged) == 0 {
		averaged = rows
	}
	for _, r := range averaged {
		for i, figure := range r.figures() {
			means[i] *= math.Pow(figure, 1/float64(len(averaged)))
		}
	}
	for _, r := range rows {
		figures, count, jit := r.figures(), "-", "-"
		if r.wasmill != nil {
			count = fmt.Sprint(r.wasmill.Rows)
		}
		if s := r.flink; s != nil {
			count, jit = fmt.Sprint(s.Rows), fmt.Sprintf("%.0f%%", 100*s.compiler.Seconds()/s.cpu.Seconds())
		}
		fmt.Fprintf(&out, "| %s | %s | %s | %s |\n", r.query, count, cells(figures), jit)
	}
	fmt.Fprintf(&out, "| **Geometric mean** | | %s | |\n", cells(means))
	return out.String()
}

func cells(figures []float64) string {
	texts := make([]string, len(figures))
	for i, figure := range figures {
		switch {
		case math.IsNaN(figure):
			texts[i] = "-"
		case i%3 == 2:
			texts[i] = fmt.Sprintf("%.2f", figure)
		default:
			texts[i] = fmt.Sprintf("%.0f", figure)
		}
	}
	return strings.Join(texts, " | ")
}
