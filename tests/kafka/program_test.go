//go:build linux

// Package kafka runs unmodified Kafka programs against real brokers. Use make kafka-test, which installs them.
package kafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
)

// patience limits every wait. Only a hang should reach it.
const patience = 3 * time.Minute

// installed is the directory that install.sh has filled.
var installed = os.Getenv("WASMILL_TEST_KAFKA_TOOLS")

func TestMain(m *testing.M) { os.Exit(harness.Main(m, os.Stderr)) }

// needPrograms skips the test without the Kafka programs. Otherwise it runs the test in parallel with the others.
func needPrograms(t *testing.T) {
	t.Helper()
	if installed == "" {
		t.Skip("needs the Kafka programs: run make kafka-test")
	}
	t.Parallel()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until the condition returns nil. It fails early if one of the programs ends.
func eventually(t *testing.T, condition func() error, needed ...*program) {
	t.Helper()
	harness.EventuallyEvery(t, patience, 200*time.Millisecond, func(context.Context) error {
		var ended error
		for _, p := range needed {
			select {
			case <-p.exited:
				ended = fmt.Errorf("%s has ended: %v", p.name, p.cmd.ProcessState)
			default:
			}
		}
		err := condition()
		if err != nil && ended != nil {
			t.Fatal(errors.Join(err, ended))
		}
		return err
	})
}

// program is a running Kafka program. It is killed when the test ends.
type program struct {
	name, dir string
	cmd       *exec.Cmd
	stdin     *os.File
	exited    chan struct{}
}

func start(t *testing.T, name string, command ...string) *program {
	t.Helper()
	p := &program{name: name, dir: t.TempDir(), exited: make(chan struct{})}
	p.cmd = exec.Command(command[0], command[1:]...)
	if command[0] == "java" { // a killed JVM leaves its native libraries there
		p.cmd.Args = slices.Insert(p.cmd.Args, 1, "-Djava.io.tmpdir="+p.dir)
	}
	input, stdin, err := os.Pipe()
	check(t, err)
	defer input.Close()
	stdout, err := os.Create(filepath.Join(p.dir, "stdout"))
	check(t, err)
	defer stdout.Close()
	stderr, err := os.Create(filepath.Join(p.dir, "stderr"))
	check(t, err)
	defer stderr.Close()
	p.stdin, p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = stdin, input, stdout, stderr
	p.cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(installed, "kafkajs", "node_modules"))
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, p.cmd.Start())
	go func() {
		_ = p.cmd.Wait() // the outcome is in ProcessState
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.kill()
		_ = p.stdin.Close() // finish may have closed it
		if log := p.read("stderr"); t.Failed() && log != "" {
			t.Logf("log of %s:\n%s", name, log[max(0, len(log)-6000):])
		}
	})
	return p
}

func (p *program) read(stream string) string {
	text, err := os.ReadFile(filepath.Join(p.dir, stream))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// lines returns the complete lines of standard output.
func (p *program) lines() []string { return completeLines(p.read("stdout")) }

func completeLines(text string) []string {
	lines := strings.Split(text, "\n")
	return lines[:len(lines)-1]
}

func (p *program) write(t *testing.T, lines ...string) {
	t.Helper()
	check(t, p.stdin.SetWriteDeadline(time.Now().Add(patience)))
	if _, err := p.stdin.WriteString(strings.Join(lines, "\n") + "\n"); err != nil {
		t.Fatalf("%s does not read its input: %v", p.name, err)
	}
}

func (p *program) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.exited
}

// wait closes standard input and returns the exit code.
func (p *program) wait(t *testing.T) int {
	t.Helper()
	check(t, p.stdin.Close())
	select {
	case <-p.exited:
	case <-time.After(patience):
		t.Fatalf("%s does not end", p.name)
	}
	return p.cmd.ProcessState.ExitCode()
}

// finish is wait for a program that must succeed. It returns standard output.
func (p *program) finish(t *testing.T) string {
	t.Helper()
	if code := p.wait(t); code != 0 {
		t.Fatalf("%s ended with exit code %d:\n%.2000s", p.name, code, p.read("stdout"))
	}
	return p.read("stdout")
}

// java returns the command that runs a class in a small JVM. The jars are "java" or "connect".
func java(jars, class string, args ...string) []string {
	path := filepath.Join(installed, jars, "*") + ":" + filepath.Join(installed, "classes")
	return append([]string{
		"java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", path, class,
	}, args...)
}

// file writes lines to a temporary file and returns its path.
func file(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return path
}
