package compile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"
)

// Command is the first argument of a program that is to compile: its main function must call Child then.
const Command = "compile-module"

// How a child ends.
const (
	exitDone    = 0
	exitRuntime = 2 // a fatal error of Go's runtime, usually lack of memory
	exitRefused = 3 // what is wrong with the module is on standard error
	exitLimit   = 4 // which limit, likewise
	exitSystem  = 5 // what else, likewise
)

// Job is a module to compile.
type Job struct {
	Wasm []byte `json:"-"`
	Dir  string `json:"dir"` // which is there: a cache directory of wazero
}

// task is the second argument.
type task struct {
	Job
	Limits Limits `json:"limits"`
}

// Process compiles modules by starting a program.
type Process struct {
	Program string // which calls Child; default: the program that runs
	Limits  Limits
}

// Fill compiles a module into the job's directory. It returns when the process has ended, at the latest when ctx has.
// Errors wrap ErrRefused or ErrLimit when they are the module's fault.
func (p Process) Fill(ctx context.Context, job Job) error {
	limits := p.Limits.withDefaults()
	return fillOnce(ctx, job, fmt.Sprint(limits), func() error { return p.run(ctx, job, limits) })
}

func (p Process) run(ctx context.Context, job Job, limits Limits) error {
	argument, err := json.Marshal(task{job, limits})
	if err != nil {
		return fmt.Errorf("compile: %w", err)
	}
	program := p.Program
	if program == "" {
		if program, err = self(); err != nil {
			return fmt.Errorf("compile: find this program: %w", err)
		}
	}
	wait, cancel := context.WithTimeout(ctx, limits.Wait)
	defer cancel()
	var said beginning
	cmd := exec.CommandContext(wait, program, Command, string(argument))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(job.Wasm), &said
	cmd.Env = []string{"GOTRACEBACK=none", "GORACE=atexit_sleep_ms=0"} // nothing of the broker's
	cmd.SysProcAttr = attributes()
	cmd.WaitDelay = time.Second
	// The system kills the child when the thread that started it ends, as it does when the broker is killed.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = cmd.Run()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("compile: %w", ctx.Err())
	case wait.Err() != nil:
		return fmt.Errorf("%w: it was not compiled within %v", ErrLimit, limits.Wait)
	}
	var ended *exec.ExitError
	if !errors.As(err, &ended) {
		return fmt.Errorf("compile: start %s: %w", program, err)
	}
	return exitError(ended, said.text(), limits)
}

// exitError decides whether the module or the system caused a child to fail. reason is its first line of output.
func exitError(ended *exec.ExitError, reason string, limits Limits) error {
	switch code := ended.ExitCode(); {
	case code == exitRefused:
		return fmt.Errorf("%w: %s", ErrRefused, reason)
	case code == exitLimit:
		return fmt.Errorf("%w: %s", ErrLimit, reason)
	case code == exitSystem:
		return fmt.Errorf("compile: %s", reason)
	case code == exitRuntime && !strings.Contains(reason, "thread"), ended.UserTime()+ended.SystemTime() >= limits.CPU:
		return fmt.Errorf("%w: the compiler exited (%w): %s", ErrLimit, ended, reason)
	default: // killed from outside, or unable to create a thread
		return fmt.Errorf("compile: the compiler exited (%w): %s", ended, reason)
	}
}

// self is the program that runs, even when its file was replaced since.
func self() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// beginning keeps the first bytes of what a child says.
type beginning struct{ b []byte }

func (s *beginning) Write(b []byte) (int, error) {
	s.b = append(s.b, b[:min(len(b), 2048-len(s.b))]...)
	return len(b), nil
}

// text is the first line.
func (s *beginning) text() string {
	line, _, _ := strings.Cut(strings.ToValidUTF8(string(s.b), "\uFFFD"), "\n")
	return line
}
