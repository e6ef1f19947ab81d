// Command scale measures what a broker costs as there are more partitions, topics or connections: time and
// processor time to make and to start, an idle broker's processor time, memory and open files, and the rate of
// requests. It writes one line for each figure, and draws the lines of such a file as curves.
//
//	go run ./benchmarks/scale -out docs/scale.csv -version current       # adds the figures of this tree
//	go run ./benchmarks/scale -out docs/scale.csv -draw docs/scale.svg   # makes the picture
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/tests/launch"
)

// settings are the command's flags.
type settings struct {
	binary  string
	version string
	out     string
	draw    string
	only    string
	sizes   string
	dir     string
}

func main() {
	var s settings
	flag.StringVar(&s.binary, "binary", "", "broker to measure; built from this tree by default")
	flag.StringVar(&s.version, "version", "now", "what the file calls the broker that is measured")
	flag.StringVar(&s.out, "out", "scale.csv", "file of the figures; what is measured is appended, and replaces older figures of the same name")
	flag.StringVar(&s.draw, "draw", "", "SVG file to draw the figures of -out into, in place of measuring")
	flag.StringVar(&s.only, "only", "", "comma-separated names of the series to measure: "+strings.Join(seriesNames(), ", "))
	flag.StringVar(&s.sizes, "sizes", "", "comma-separated numbers to measure, in place of each series' own")
	flag.StringVar(&s.dir, "dir", "", "directory for data files; a temporary one by default")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, s); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, s settings) (err error) {
	figures, err := readFigures(s.out)
	if err != nil {
		return err
	}
	if s.draw != "" {
		return os.WriteFile(s.draw, draw(figures), 0o644)
	}
	if s.dir == "" {
		if s.dir, err = os.MkdirTemp("", "wasmill-scale-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(s.dir)) }()
	}
	if s.binary == "" {
		if s.binary, err = launch.Build(ctx, s.dir); err != nil {
			return err
		}
	}
	for _, one := range allSeries {
		if s.only != "" && !slices.Contains(strings.Split(s.only, ","), one.name) {
			continue
		}
		sizes, err := one.chosen(s.sizes)
		if err != nil {
			return err
		}
		for _, n := range sizes {
			m := &measurement{figures: figures, version: s.version, series: one.name, n: n}
			if err := measure(ctx, s, one, m); err != nil {
				return fmt.Errorf("%d %s: %w", n, one.name, err)
			}
			if err := figures.write(s.out); err != nil {
				return err
			}
		}
	}
	return nil
}

// chosen is the sizes that were asked for, or the series' own.
func (s series) chosen(asked string) ([]int, error) {
	if asked == "" {
		return s.sizes, nil
	}
	var sizes []int
	for _, text := range strings.Split(asked, ",") {
		n, err := strconv.Atoi(text)
		if err != nil {
			return nil, fmt.Errorf("-sizes: %w", err)
		}
		sizes = append(sizes, n)
	}
	return sizes, nil
}

// measure runs one series at one size on a broker with a data directory of its own.
func measure(ctx context.Context, s settings, one series, m *measurement) (err error) {
	b := &subject{binary: s.binary, data: filepath.Join(s.dir, "data")}
	if err := b.start(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.stop(), os.RemoveAll(b.data)) }()
	return one.run(ctx, b, m)
}
