package main

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"math"
	"slices"
	"strconv"
)

// panels are the curves of the picture: rows of one series each.
var panels = [][]struct{ series, name string }{
	{{"partitions", "start"}, {"partitions", "memory"}, {"partitions", "idle CPU"}, {"partitions", "open files"}, {"partitions", "requests"}},
	{{"topics", "make CPU time"}, {"topics", "start"}, {"topics", "memory"}, {"topics", "idle CPU"}, {"topics", "size of metrics"}},
	{{"connections", "memory"}, {"connections", "busy memory"}, {"connections", "open files"}, {"connections", "requests"}, {"connections", "request CPU time"}},
	{{"cluster", "start"}, {"cluster", "memory"}, {"cluster", "idle CPU"}, {"cluster", "open files"}, {"cluster", "make"}},
}

// The picture's measures, in pixels.
const (
	panelWidth, panelHeight = 230, 190
	left, right             = 44, 14
	top, bottom             = 34, 24
)

var colors = []string{"#0b62c4", "#a0a0a0", "#c44f0b", "#2d8a3e"}

// draw makes an SVG of all figures. Both axes are logarithmic: what grows with the number is a line of 45 degrees.
func draw(all *figures) []byte {
	var out bytes.Buffer
	width, height := len(panels[0])*panelWidth, len(panels)*panelHeight+24
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="10" fill="#333">`+"\n", width, height)
	fmt.Fprintf(&out, `<rect width="%d" height="%d" fill="#fff"/>`+"\n", width, height)
	versions := all.versions()
	for i, version := range versions {
		fmt.Fprintf(&out, `<text x="%d" y="16" fill="%s" font-weight="bold">%s</text>`+"\n", left+120*i, colors[i%len(colors)], html.EscapeString(version))
	}
	for row, line := range panels {
		for column, p := range line {
			fmt.Fprintf(&out, `<g transform="translate(%d %d)">`+"\n", column*panelWidth, row*panelHeight+24)
			all.of(p.series, p.name).draw(&out, versions)
			out.WriteString("</g>\n")
		}
	}
	out.WriteString("</svg>\n")
	return out.Bytes()
}

// versions are the names of the brokers that were measured, the newest first.
func (all *figures) versions() (names []string) {
	for _, f := range *all {
		if !slices.Contains(names, f.version) {
			names = append(names, f.version)
		}
	}
	return names
}

// of is the figures of one panel.
func (all *figures) of(series, name string) figures {
	return slices.DeleteFunc(slices.Clone(*all), func(f figure) bool { return f.series != series || f.name != name })
}

// axis maps values to pixels, by their logarithm.
type axis struct{ low, high, from, to float64 }

// axisOf spans whole powers of ten.
func axisOf(values []float64, from, to float64) axis {
	low, high := math.Floor(math.Log10(slices.Min(values))), math.Ceil(math.Log10(slices.Max(values)))
	return axis{low: low, high: max(high, low+1), from: from, to: to}
}

func (a axis) at(value float64) float64 {
	return a.from + (math.Log10(value)-a.low)/(a.high-a.low)*(a.to-a.from)
}

// shown is a value as an axis with logarithms can have it: an idle broker may have taken no processor time at all.
func (f figure) shown() float64 { return max(f.value, 0.1) }

func (panel figures) draw(out *bytes.Buffer, versions []string) {
	if len(panel) == 0 {
		return
	}
	var ns, values []float64
	for _, f := range panel {
		ns, values = append(ns, float64(f.n)), append(values, f.shown())
	}
	x, y := axisOf(ns, left, panelWidth-right), axisOf(values, panelHeight-bottom, top)
	unit := panel[0].unit
	if unit != "" {
		unit = ", " + unit
	}
	fmt.Fprintf(out, `<text x="%d" y="%d" font-size="9">%s</text>`+"\n", left, top-12, html.EscapeString(panel[0].series+": "+panel[0].name+unit))
	grid := func(a axis, line string, label func(at float64, text string)) {
		for power := a.low; power <= a.high; power++ {
			value := math.Pow(10, power)
			fmt.Fprintf(out, line+"\n", a.at(value))
			label(a.at(value), strconv.FormatFloat(value, 'f', -1, 64))
		}
	}
	grid(x, fmt.Sprintf(`<path d="M%%.1f %d V%d" stroke="#e4e4e4"/>`, top, panelHeight-bottom), func(at float64, text string) {
		fmt.Fprintf(out, `<text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n", at, panelHeight-bottom+12, text)
	})
	grid(y, fmt.Sprintf(`<path d="M%d %%.1f H%d" stroke="#e4e4e4"/>`, left, panelWidth-right), func(at float64, text string) {
		fmt.Fprintf(out, `<text x="%d" y="%.1f" text-anchor="end">%s</text>`+"\n", left-4, at+3, text)
	})
	for i, version := range versions {
		panel.curve(out, version, colors[i%len(colors)], x, y)
	}
}

// curve draws what was measured of one version.
func (panel figures) curve(out *bytes.Buffer, version, color string, x, y axis) {
	own := slices.DeleteFunc(slices.Clone(panel), func(f figure) bool { return f.version != version })
	slices.SortFunc(own, func(a, b figure) int { return cmp.Compare(a.n, b.n) })
	var points bytes.Buffer
	for _, f := range own {
		fmt.Fprintf(&points, "%.1f,%.1f ", x.at(float64(f.n)), y.at(f.shown()))
		fmt.Fprintf(out, `<circle cx="%.1f" cy="%.1f" r="2.5" fill="%s"><title>%d: %.4g %s</title></circle>`+"\n",
			x.at(float64(f.n)), y.at(f.shown()), color, f.n, f.value, html.EscapeString(f.unit))
	}
	fmt.Fprintf(out, `<polyline points="%s" fill="none" stroke="%s" stroke-width="1.5"/>`+"\n", bytes.TrimSpace(points.Bytes()), color)
}
