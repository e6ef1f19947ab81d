package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// builtinContests are the rows of transforms that use a built-in plugin, as workloads of compare. A name such as
// plugin-filter-2-100b stands for the plugin's second configuration and 100 B records.
func builtinContests() (all []contest) {
	for _, size := range []int{100, 1 << 10} {
		uses := map[string]int{}
		for _, t := range transformTables(size) {
			for _, s := range t.stages {
				if !slices.Contains(builtin.Names(), s.guest) {
					continue
				}
				name := "plugin-" + s.guest
				if uses[s.guest]++; uses[s.guest] > 1 {
					name += fmt.Sprintf("-%d", uses[s.guest])
				}
				all = append(all, builtinContest(fmt.Sprintf("%s-%db", name, size), s, size, t.value))
			}
		}
	}
	return all
}

// builtinContest writes through a plugin. Each broker runs the version that its own binary embeds.
func builtinContest(name string, s stage, size int, value func(*rand.Rand, []byte)) contest {
	setup := func(ctx context.Context, p *process) error {
		push := exec.CommandContext(ctx, p.binary, "module", "push", "--builtin", s.guest, "--server", p.URL)
		if out, err := push.CombinedOutput(); err != nil {
			return fmt.Errorf("push %s: %w: %s", s.guest, err, out)
		}
		if err := plainTopic("relaxed")(ctx, p); err != nil {
			return err
		}
		_, err := p.Client.SetPipeline(ctx, contestTopic, s.spec())
		return err
	}
	return contest{name, setup, func(ctx context.Context, p *process, each time.Duration) (load.Result, error) {
		o := p.options(contestTopic, contestPartitions, contestPartitions, each)
		o.RecordBytes, o.Value = size, value
		return load.Produce(ctx, o)
	}}
}
