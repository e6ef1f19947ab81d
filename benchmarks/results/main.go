//go:build linux

// Command results runs other benchmarks on one commit and one host. It writes their tables to benchmarks/RESULTS.md,
// and the chart and the headline figures to the README. Run it with make results; benchmarks/README.md describes it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

func main() {
	trial := flag.Bool("trial", false, "use very short settings, allow uncommitted changes, and write only to the work directory")
	only := flag.String("only", "", "comma-separated sections to measure, without writing the page")
	from := flag.String("from", "", "write the page from a complete work directory, without measuring; the sections of further "+
		"directories, separated by commas, replace its own")
	update := flag.Bool("update", false, "with -only: replace the chapters of those sections in the existing page")
	list := flag.Bool("list", false, "list the sections")
	flag.Parse()
	if *list {
		for _, s := range sections {
			fmt.Printf("%-13s %2d min, %2d GB of disk: %s\n", s.name, s.minutes, s.diskGB, s.commandLine(*trial))
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	var err error
	if *from != "" {
		dirs := strings.Split(*from, ",")
		err = publish(dirs[0], ".", dirs[1:]...)
	} else {
		err = measureAndPublish(ctx, *trial, *update, *only)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "results:", err)
		os.Exit(1)
	}
}

func measureAndPublish(ctx context.Context, trial, update bool, only string) error {
	chosen, err := selectSections(only)
	if err != nil {
		return err
	}
	if update && trial {
		return errors.New("a trial cannot update the page; omit -trial or -update")
	}
	var chapters []chapter
	if update {
		if chapters, err = chaptersOf(chosen); err != nil {
			return err
		}
	}
	r, err := openRun(ctx, ".", trial)
	if err != nil {
		return err
	}
	switch err := r.measure(ctx, chosen); {
	case err == nil && update:
		return r.updateChapters(chosen, chapters)
	case err != nil, only != "":
		return err
	}
	return publish(r.dir, ".")
}

func selectSections(names string) (chosen []section, err error) {
	if names == "" {
		return sections, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(sections, func(s section) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown section %q; see -list", name)
		}
		chosen = append(chosen, sections[i])
	}
	return chosen, nil
}
