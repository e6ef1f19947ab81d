//go:build unix

package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/launch"
)

// Patience bounds a wait that only a hang should exhaust. A broker compiles modules at a low priority, so beside other tests a
// command that installs ten plugins can take more than a minute.
const Patience = 5 * time.Minute

// Process is a running wasmill. It is reaped when the test ends at the latest.
type Process struct {
	cmd    *exec.Cmd
	stdout output
	stderr output
	exited chan struct{} // closed when the process was reaped
}

// processes are those that are not reaped yet.
var processes registry

type registry struct {
	mu   sync.Mutex
	live map[*Process]bool
}

func (r *registry) set(p *Process, live bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.live == nil {
		r.live = map[*Process]bool{}
	}
	if live {
		r.live[p] = true
	} else {
		delete(r.live, p)
	}
}

func (r *registry) all() []*Process {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []*Process
	for p := range r.live {
		all = append(all, p)
	}
	return all
}

// spawn starts the binary with the variables, and within the limits, of o. This process's own WASMILL_ variables are not
// passed on.
func spawn(o Options, args ...string) (*Process, error) {
	work, err := workDir()
	if err != nil {
		return nil, err
	}
	bin := o.Binary
	if bin == "" {
		if bin, err = Binary(); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(bin, args...)
	if o.Files > 0 {
		limited := fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, o.Files)
		cmd = exec.Command("sh", append([]string{"-c", limited, bin}, args...)...)
	}
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "WASMILL_") {
			p.cmd.Env = append(p.cmd.Env, v)
		}
	}
	p.cmd.Env = append(p.cmd.Env, "GOTRACEBACK=all", "GORACE=atexit_sleep_ms=0")
	p.cmd.Env = append(p.cmd.Env, "XDG_CONFIG_HOME="+filepath.Join(work, "config")) // not the user's CLI contexts
	p.cmd.Env = append(p.cmd.Env, "WASMILL_KAFKA=127.0.0.1:0")                      // not a flag, which older binaries would refuse
	p.cmd.Env = append(p.cmd.Env, o.Env...)
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.SysProcAttr = launch.EndWithParent()
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", strings.Join(p.cmd.Args, " "), err)
	}
	processes.set(p, true)
	go func() {
		defer close(p.exited)
		_ = p.cmd.Wait() // the outcome is in ProcessState
		processes.set(p, false)
	}()
	return p, nil
}

// Pid is the process's id.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Stdout is what the process has written to standard output so far.
func (p *Process) Stdout() string { return p.stdout.String() }

// Log is what the process has written to standard error so far.
func (p *Process) Log() string { return p.stderr.String() }

// WaitLog waits until a line of the log matches a regular expression.
func (p *Process) WaitLog(tb testing.TB, pattern string) {
	tb.Helper()
	for re, late := regexp.MustCompile(pattern), time.After(Patience); ; {
		found, more := p.stderr.find(re)
		if found != nil {
			return
		}
		select {
		case <-more:
		case <-late:
			tb.Fatalf("no %q in the log of process %d", pattern, p.Pid())
		}
	}
}

// Exited is closed when the process has ended and was reaped.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// ExitCode is the exit code of a process that has ended; -1 when a signal ended it.
func (p *Process) ExitCode() int {
	<-p.exited
	return p.cmd.ProcessState.ExitCode()
}

// Signal sends a signal to the process; one that has ended already is none to complain about.
func (p *Process) Signal(tb testing.TB, s syscall.Signal) {
	tb.Helper()
	if err := p.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		tb.Fatalf("signal %v to process %d: %v", s, p.Pid(), err)
	}
}

// destroy ends the process whatever state it is in.
func (p *Process) destroy() {
	_ = p.cmd.Process.Kill() // it may have ended by itself
	<-p.exited
}

// wait waits for the process to end; one that does not is killed with a dump of its goroutines.
func (p *Process) wait(tb testing.TB) {
	tb.Helper()
	select {
	case <-p.exited:
	case <-time.After(Patience):
		said := p.Log()
		p.dump(tb)
		tb.Errorf("process %d did not end within %v; its log ends with:\n%s\nits goroutines:\n%s",
			p.Pid(), Patience, tail(said, 20), strings.TrimPrefix(p.Log(), said))
	}
}

// dump makes the Go runtime print all goroutines and ends the process.
func (p *Process) dump(tb testing.TB) {
	tb.Helper()
	p.Signal(tb, syscall.SIGCONT)
	p.Signal(tb, syscall.SIGQUIT)
	select {
	case <-p.exited:
	case <-time.After(5 * time.Second):
		p.destroy()
	}
}

// inspect reports what the log says about the process itself.
func (p *Process) inspect(tb testing.TB) {
	tb.Helper()
	if f := faults(p.Log()); len(f) > 0 {
		tb.Errorf("process %d: %q; its log ends with:\n%s", p.Pid(), f, tail(p.Log(), 200))
	}
}

// Result is a command that has ended.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Run runs a wasmill command to its end and returns what it said; it must end by itself.
func Run(tb testing.TB, env []string, args ...string) Result {
	tb.Helper()
	return Begin(tb, env, args...).Result(tb)
}

// Begin starts a wasmill command. The caller must call Result.
func Begin(tb testing.TB, env []string, args ...string) *Process {
	tb.Helper()
	p, err := spawn(Options{Env: env}, args...)
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// Result waits for the end of a command and returns what it said.
func (p *Process) Result(tb testing.TB) Result {
	tb.Helper()
	p.wait(tb)
	p.inspect(tb)
	return Result{Code: p.ExitCode(), Stdout: p.Stdout(), Stderr: p.Log()}
}
