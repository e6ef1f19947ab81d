package launch

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
)

const roleVariable = "WASMILL_TEST_LAUNCH_ROLE"

// The test binary is also the parent and the child. The child keeps the parent's output open while it lives.
func TestChildEndsWithAKilledParent(t *testing.T) {
	command := func(role string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestChildEndsWithAKilledParent$")
		cmd.Env = append(os.Environ(), roleVariable+"="+role)
		return cmd
	}
	switch os.Getenv(roleVariable) {
	case "parent":
		child := command("child")
		child.Stdin, child.Stdout, child.SysProcAttr = os.Stdin, os.Stdout, EndWithParent()
		t.Fatal(child.Run())
	case "child":
		fmt.Println("started")
		_, _ = io.Copy(os.Stdout, os.Stdin)
		return
	}

	input, toChild := pipe(t)
	fromChild, output := pipe(t)
	parent := command("parent")
	parent.Stdin, parent.Stdout = input, output
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	_ = output.Close()
	lines := bufio.NewScanner(fromChild)
	if !lines.Scan() || lines.Text() != "started" {
		t.Fatalf("the child wrote %q", lines.Text())
	}
	if err := parent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = parent.Wait() // the kernel has signalled the child by then
	if _, err := fmt.Fprintln(toChild, "alive"); err != nil {
		t.Fatal(err)
	}
	if lines.Scan() {
		t.Errorf("the child still answers %q", lines.Text())
	}
}

func pipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	return r, w
}
