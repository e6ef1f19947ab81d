package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	measures "github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// subject is the broker that is measured.
type subject struct {
	*launch.Broker
	binary, data string
}

func (b *subject) start(ctx context.Context) (err error) {
	b.Broker, err = launch.Start(ctx, launch.Options{Binary: b.binary, DataDir: b.data, Args: []string{"--log-level", "error"}})
	return err
}

func (b *subject) stop() error {
	if b.Broker == nil {
		return nil
	}
	return b.Stop()
}

// usage is what a broker has taken.
type usage struct {
	cpu      time.Duration
	memory   float64 // MB that are resident
	files    float64
	routines float64
}

// usage reads what the broker has taken so far.
func (b *subject) usage(ctx context.Context) (u usage, err error) {
	if u.cpu, err = b.cpu(); err != nil {
		return u, err
	}
	if u.memory, err = b.memory(); err != nil {
		return u, err
	}
	open, err := os.ReadDir(b.proc("fd"))
	if err != nil {
		return u, err
	}
	u.files = float64(len(open))
	metrics, err := b.Client.Metrics(ctx)
	if err != nil {
		return u, err
	}
	var found bool
	if u.routines, found = measures.Metric(metrics, "go_goroutines"); !found {
		return u, errors.New("there is no metric go_goroutines")
	}
	return u, nil
}

func (b *subject) proc(name string) string { return fmt.Sprintf("/proc/%d/%s", b.Pid(), name) }

// cpu is the processor time that the broker has taken, in user mode and in the kernel.
func (b *subject) cpu() (time.Duration, error) {
	stat, err := os.ReadFile(b.proc("stat"))
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	const user, system, ticks = 11, 12, 100
	var sum int64
	for _, field := range []string{fields[user], fields[system]} {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return time.Duration(sum) * time.Second / ticks, nil
}

func (b *subject) memory() (float64, error) {
	status, err := os.ReadFile(b.proc("status"))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			kb, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			return kb / 1024, err
		}
	}
	return 0, errors.New("no VmRSS in /proc status")
}

// diskMB is what the data takes of the disk.
func (b *subject) diskMB() (float64, error) {
	var blocks int64
	err := filepath.WalkDir(b.data, func(name string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		n, err := allocated(name)
		blocks += n
		return err
	})
	return float64(blocks) / (1 << 20), err
}
