package main

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == "LOCK" {
			return err
		}
		content, err := os.ReadFile(name)
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// eachFile applies a change to the files of topic t that match a pattern.
func eachFile(data, pattern string, change func(name string) error) error {
	names, err := filepath.Glob(filepath.Join(data, "partitions", "t.*", "0", pattern))
	for _, name := range names {
		err = errors.Join(err, change(name))
	}
	return err
}

// tearLastRecord damages the last record, and removes the segment's own proof that it was durable.
func tearLastRecord(name string) error {
	const markSector, sectorBytes = 2560, 512
	segment, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	clear(segment[markSector:][:sectorBytes])
	segment[strings.Index(string(segment), "payment")]++
	return os.WriteFile(name, segment, 0o600)
}

func TestLogVerifyAgreesWithTheBroker(t *testing.T) {
	intact, input := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "in")
	if err := os.WriteFile(input, []byte("payment\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := serve(t, intact)
	for _, args := range [][]string{{"topic", "create", "t"}, {"topic", "create", "gone"}, {"topic", "delete", "gone"}, {"produce", "t", "-f", input}} {
		if code, _, errs := run(t, append(args, "--server", b.url)...); code != 0 {
			t.Fatalf("%v: exit %d: %s", args, code, errs)
		}
	}
	b.stop(t, syscall.SIGTERM)
	shorten := func(name string) error { return os.Truncate(name, 10) }
	for name, c := range map[string]struct {
		change func(data string) error
		code   int
		says   string
	}{
		"intact": {func(string) error { return nil }, 0, "0 faults"},
		"log ends before its snapshot": {
			func(data string) error { return eachFile(data, "*.seg", tearLastRecord) }, 1, "a snapshot proves",
		},
		"torn tail": {
			func(data string) error {
				return errors.Join(eachFile(data, "*.seg", tearLastRecord), eachFile(data, "snapshots", os.RemoveAll))
			}, 0, "torn tail",
		},
		"no segment":   {func(data string) error { return eachFile(data, "*.seg", os.Remove) }, 1, "a snapshot proves"},
		"no files":     {func(data string) error { return eachFile(data, "*", os.RemoveAll) }, 1, "are gone"},
		"no directory": {func(data string) error { return eachFile(data, "", os.RemoveAll) }, 1, "are gone"},
		"no metadata":  {func(data string) error { return os.RemoveAll(filepath.Join(data, "metadata")) }, 1, "are missing"},
		"damaged metadata": {
			func(data string) error { return shorten(filepath.Join(data, "metadata", "log.db")) }, 1, "the broker does not start",
		},
		"damaged snapshot": {func(data string) error { return eachFile(data, "snapshots/*", shorten) }, 0, "snapshot is corrupt"},
		"no stable store":  {func(data string) error { return os.Remove(filepath.Join(data, "stable.db")) }, 1, "term and vote are lost"},
		"damaged stable store": {
			func(data string) error { return shorten(filepath.Join(data, "stable.db")) }, 1, "the broker does not start",
		},
	} {
		t.Run(name, func(t *testing.T) {
			data := filepath.Join(t.TempDir(), "data")
			if err := errors.Join(os.CopyFS(data, os.DirFS(intact)), c.change(data)); err != nil {
				t.Fatal(err)
			}
			before := readTree(t, data)
			code, out, errs := run(t, "log", "verify", "--data", data)
			if code != c.code || !strings.Contains(out, c.says) || code != 0 && strings.Contains(out, "no action needed") {
				t.Errorf("exit %d, want %d and %q\n%s%s", code, c.code, c.says, out, errs)
			}
			if !maps.Equal(before, readTree(t, data)) {
				t.Error("the files were changed")
			}
			if code == 0 {
				b := serve(t, data)
				defer b.stop(t, syscall.SIGTERM)
				if code, _, errs := run(t, "produce", "t", "-f", input, "--server", b.url); code != 0 {
					t.Errorf("the broker refuses the partition: %s", errs)
				}
			}
		})
	}
}
