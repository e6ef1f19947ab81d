//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// A work directory holds these files, and NAME.out and NAME.log for each section. NAME.out exists only if the command
// succeeded. Its first line is the command, and the rest is the command's standard output.
const (
	originFile = "origin.json"
	chartFile  = "pipeline.svg"
)

// reserveGB is the free space below which a section is stopped, and all that a trial needs to start.
const reserveGB = 2

// run measures sections into the work directory of one origin.
type run struct {
	origin
	root, dir string
	// find returns the present origin, which changes if someone commits or edits during the run.
	find func(context.Context) (origin, error)
}

func openRun(ctx context.Context, root string, trial bool) (*run, error) {
	return newRun(ctx, root, func(ctx context.Context) (origin, error) { return findOrigin(ctx, root, os.TempDir(), trial) })
}

func newRun(ctx context.Context, root string, find func(context.Context) (origin, error)) (*run, error) {
	o, err := find(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(filepath.Join(root, ".results", o.key()))
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(o)
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}
	return &run{o, root, dir, find}, os.WriteFile(filepath.Join(dir, originFile), text, 0o644)
}

// measure runs the sections that have no output yet, and stops at the first failure.
func (r *run) measure(ctx context.Context, sections []section) error {
	fmt.Println("work directory:", r.dir)
	for _, s := range sections {
		if out, err := readOutput(r.dir, s.name); err == nil && out.Command == s.commandLine(r.Trial) {
			fmt.Printf("%s: already measured\n", s.name)
			continue
		}
		began := time.Now()
		fmt.Printf("%s: started at %s\n", s.name, began.Format(time.TimeOnly))
		if err := r.measureSection(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Printf("%s: finished in %v\n", s.name, time.Since(began).Round(time.Second))
	}
	return nil
}

func (r *run) measureSection(ctx context.Context, s section) error {
	if r.Trial {
		s.diskGB = reserveGB
	}
	if err := checkDisk(s.diskGB); err != nil {
		return err
	}
	args := strings.Fields(s.commandLine(r.Trial))
	if s.chart {
		args = append(args, "-chart", filepath.Join(r.dir, chartFile))
	}
	base := filepath.Join(r.dir, s.name)
	limit := time.Duration(3*s.minutes+10) * time.Minute
	limited, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not finished after %v", limit))
	defer cancel()
	stdout, err := r.execute(limited, args, base+".log")
	if err != nil {
		return fmt.Errorf("%w; see %s.log", err, base)
	}
	if now, err := r.find(ctx); err != nil || now != r.origin {
		return errors.Join(errors.New("the commit, the tree or the host changed during the measurement"), err)
	}
	if err := os.WriteFile(base+".part", fmt.Appendf(nil, "%s\n%s", s.commandLine(r.Trial), stdout), 0o644); err != nil {
		return err
	}
	return os.Rename(base+".part", base+".out")
}

// execute returns a command's standard output. It interrupts the command when ctx ends or the disk is almost full.
func (r *run) execute(ctx context.Context, args []string, logFile string) ([]byte, error) {
	log, err := os.Create(logFile)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var stdout bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = r.root, io.MultiWriter(&stdout, log), log
	// go run does not forward signals, so the whole process group gets them.
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Minute
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	defer func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }() // fails if nothing is left
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	for tick := time.Tick(time.Second); ; {
		select {
		case err := <-done:
			return stdout.Bytes(), errors.Join(context.Cause(ctx), err)
		case <-tick:
			if err := checkDisk(reserveGB); err != nil {
				cancel(err)
			}
		}
	}
}

func checkDisk(gigabytes int) error {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &fs); err != nil {
		return err
	}
	if free := float64(fs.Bavail) * float64(fs.Bsize) / 1e9; free < float64(gigabytes) {
		return fmt.Errorf("%s has %.1f GB free and needs %d GB; free some space or set TMPDIR", os.TempDir(), free, gigabytes)
	}
	return nil
}
