package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
)

// filesWith returns the files in the brokers' data directories that contain a text.
func (s *site) filesWith(text string) (names []string) {
	for _, b := range s.brokers {
		// Files disappear during the walk.
		_ = filepath.WalkDir(b.Data, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && entry.Name() != "ballast" {
				if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(text)) {
					names = append(names, name)
				}
			}
			return nil
		})
	}
	return names
}

func (s *site) awaitErased(text string) {
	s.t.Helper()
	harness.EventuallyEvery(s.t, patience, 100*time.Millisecond, func(context.Context) error {
		if names := s.filesWith(text); len(names) > 0 {
			return fmt.Errorf("%q is still in %v", text, names)
		}
		return nil
	})
}

// One broker is down during the deletions.
func TestDeletedDataLeavesTheDisk(t *testing.T) {
	skipSlowRecovery(t)
	s := newSite(t, "", nil)
	s.env = []string{"WASMILL_MAINTAIN_EVERY=200ms"}
	s.start(0, 1, 2)
	first := s.brokers[0]
	for _, name := range []string{"all", "part"} {
		topic(t, s.client(0), name, 1)
	}
	s.settle()
	cliOutput(t, first, "produce", "all", "-f", inputFile(t, "erased-with-its-segment"))
	cliOutput(t, first, "produce", "part", "-f", inputFile(t, "erased-from-its-batch", "kept-record"))
	cliOutput(t, first, "secret", "set", "deleted", "--file", inputFile(t, "erased-secret"))
	cliOutput(t, first, "secret", "set", "replaced", "--file", inputFile(t, "erased-value"))
	s.brokers[1].Stop(t) // its snapshot has both secrets
	s.start(1)
	s.settle()
	erased := []string{"erased-with-its-segment", "erased-from-its-batch", "erased-secret", "erased-value"}
	for _, text := range erased {
		if len(s.filesWith(text)) == 0 {
			t.Fatalf("control: no file has %q", text)
		}
	}

	s.brokers[2].Kill(t)
	cliOutput(t, first, "topic", "purge", "all", "--before", "latest")
	cliOutput(t, first, "topic", "purge", "part", "--before", "1")
	cliOutput(t, first, "secret", "delete", "deleted")
	cliOutput(t, first, "secret", "set", "replaced", "--file", inputFile(t, "kept-value"))
	running := *s
	running.brokers = s.brokers[:2]
	for _, text := range erased {
		running.awaitErased(text)
	}
	s.start(2)
	for _, text := range erased {
		s.awaitErased(text)
	}

	s.settle()
	s.brokers[0].Kill(t)
	cliOutput(t, s.brokers[2], "produce", "part", "-f", inputFile(t, "later"))
	if got := strings.Fields(cliOutput(t, s.brokers[2], "consume", "part")); strings.Join(got, " ") != "kept-record later" {
		t.Errorf("the topic has %q", got)
	}
	if out := cliOutput(t, s.brokers[2], "secret", "list"); !strings.Contains(out, "replaced") || strings.Contains(out, "deleted") {
		t.Errorf("the secrets are:\n%s", out)
	}
}
