package main

import (
	"bytes"
	"fmt"
	"html"
	"slices"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// panel is one quantity in the chart, with a bar per side.
type panel struct {
	title, unit string
	samples     [][]sample
	value       func(sample) float64
}

// Dimensions of the chart, in pixels.
const (
	chartMargin = 16
	labelWidth  = 236
	panelWidth  = 136
	barWidth    = 72 // of the longest bar, which leaves room for its figure
	rowHeight   = 28
	firstRow    = 88
)

// chart draws the medians of a job as an SVG image. Its background is opaque, so that it works on dark pages.
func (r jobResult) chart() []byte {
	panels := []panel{
		{"Throughput", "1,000 records/s", r.saturated.samples, rateOf},
		{"Memory", "MB resident", r.saturated.samples, memoryOf},
		{"Server CPU", "µs per record", r.saturated.samples, processorOf},
		{"Disk writes", "bytes per record", r.saturated.samples, diskOf},
	}
	if r.paced.rounds > 0 {
		panels = append(panels, panel{"p99 latency", fmt.Sprintf("ms at %d/s", r.rate), r.paced.samples, milliseconds(.99)})
	}
	width, height := 2*chartMargin+labelWidth+len(panels)*panelWidth, firstRow+len(r.sides)*rowHeight+chartMargin/2
	var b bytes.Buffer
	text := func(x, y int, style, s string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d"%s>%s</text>`+"\n", x, y, style, html.EscapeString(s))
	}
	const bold, faint = ` font-weight="bold"`, ` font-size="12" fill="#59636e"`
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2328">`+"\n", width, height)
	fmt.Fprintln(&b, `<rect width="100%" height="100%" rx="6" fill="#fff"/>`)
	text(chartMargin, 28, bold+` font-size="15"`, "From producer to consumer: "+r.job.what)
	for i, s := range r.sides {
		text(chartMargin, firstRow+i*rowHeight+14, "", s.String())
	}
	for column, p := range panels {
		x := chartMargin + labelWidth + column*panelWidth
		text(x, firstRow-28, bold, p.title)
		text(x, firstRow-12, faint, p.unit)
		values := make([]float64, len(r.sides))
		for i := range values {
			values[i] = measure.MedianInterval(each(p.samples[i], p.value)).Median
		}
		for i, v := range values {
			length, y, color := 1, firstRow+i*rowHeight, "#0969da"
			if v > 0 {
				length = max(1, int(barWidth*v/slices.Max(values)))
			}
			if i == r.kafka {
				color = "#8c959f"
			}
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="19" fill="%s"/>`+"\n", x, y, length, color)
			text(x+length+5, y+14, "", rounded(v))
		}
	}
	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}
