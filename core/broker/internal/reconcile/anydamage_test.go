package reconcile_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// damages are what may have happened to a file.
var damages = map[string]func(name string, content []byte) error{
	"first byte changed":  changeByte(func(n int) int { return 0 }),
	"byte in a record":    changeByte(func(n int) int { return min(4096+400, n-1) }),
	"middle byte changed": changeByte(func(n int) int { return n / 2 }),
	"last byte changed":   changeByte(func(n int) int { return n - 1 }),
	"emptied":             func(name string, _ []byte) error { return os.Truncate(name, 0) },
	"cut in half":         func(name string, b []byte) error { return os.Truncate(name, int64(len(b)/2)) },
	"removed":             func(name string, _ []byte) error { return os.Remove(name) },
	"a directory instead": func(name string, _ []byte) error { return errors.Join(os.Remove(name), os.Mkdir(name, 0o700)) },
	"a link to itself":    func(name string, _ []byte) error { return errors.Join(os.Remove(name), os.Symlink(name, name)) },
}

func changeByte(at func(size int) int) func(string, []byte) error {
	return func(name string, b []byte) error {
		if len(b) == 0 {
			return nil
		}
		b = slices.Clone(b)
		b[at(len(b))] ^= 0x55
		return os.WriteFile(name, b, 0o600)
	}
}

// directoryDamages are what may have happened to a directory.
var directoryDamages = map[string]func(name string) error{
	"removed":          os.RemoveAll,
	"empty":            func(name string) error { return errors.Join(os.RemoveAll(name), os.Mkdir(name, 0o700)) },
	"a file instead":   func(name string) error { return errors.Join(os.RemoveAll(name), os.WriteFile(name, nil, 0o600)) },
	"a link to itself": func(name string) error { return errors.Join(os.RemoveAll(name), os.Symlink(name, name)) },
}

// damaged is a data directory with records in topic "a", in several segments and with two snapshots, and one in "b".
type damaged struct {
	*testing.T
	sound    string
	values   []string // of topic "a"
	outcomes map[string]int
}

const damagedPartition = "partitions/a.1/0"

func newDamaged(t *testing.T) *damaged {
	t.Helper()
	d := &damaged{T: t, sound: t.TempDir(), outcomes: map[string]int{}}
	b := brokertest.Start(t, broker.Options{DataDir: d.sound})
	for _, name := range []string{"a", "b"} {
		brokertest.MakeTopic(t, b, name, 1)
	}
	for i := range 12 {
		d.values = append(d.values, fmt.Sprint(i)+strings.Repeat("x", 100<<10))
		brokertest.Put(t, b, "a", 0, d.values[i])
		if i == 5 {
			b.Parts.Maintenance.Partitions(true) // a snapshot
		}
	}
	brokertest.Put(t, b, "b", 0, "first")
	if err := b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return d
}

// try starts a broker on a copy of the directory in which name is damaged.
func (d *damaged) try(name, what string, damage func(name string) error) {
	d.Helper()
	dir := filepath.Join(d.TempDir(), "data")
	if err := os.CopyFS(dir, os.DirFS(d.sound)); err != nil {
		d.Fatal(err)
	}
	if err := damage(filepath.Join(dir, name)); err != nil {
		d.Fatalf("%s: %s: %v", name, what, err)
	}
	d.outcomes[startDamaged(d.T, name+": "+what, dir, d.values)]++
	if err := os.RemoveAll(dir); err != nil {
		d.Fatal(err)
	}
}

// TestAnyDamageStandsAlone: whatever becomes of any one file of a partition between two starts, the broker starts and
// serves the others, and that partition returns what was written, or an error from where it cannot.
func TestAnyDamageStandsAlone(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	d := newDamaged(t)
	var files []string
	err := filepath.WalkDir(filepath.Join(d.sound, damagedPartition), func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files = append(files, strings.TrimPrefix(name, d.sound+"/"))
		}
		return err
	})
	if err != nil || len(files) < 3 {
		t.Fatalf("files %q, %v", files, err)
	}
	for _, file := range files {
		for what, damage := range damages {
			d.try(file, what, func(name string) error {
				content, err := os.ReadFile(name)
				if err != nil {
					return err
				}
				return damage(name, content)
			})
		}
	}
	if d.outcomes[api.PartitionServing] == 0 || d.outcomes[api.PartitionDamaged] == 0 {
		t.Errorf("the damage shows nothing: %v", d.outcomes)
	}
}

// TestAnyDamageOfDirectoriesStandsAlone is TestAnyDamageStandsAlone for the directories that hold the files.
func TestAnyDamageOfDirectoriesStandsAlone(t *testing.T) {
	d := newDamaged(t)
	for _, name := range []string{damagedPartition + "/snapshots", damagedPartition, filepath.Dir(damagedPartition)} {
		for what, damage := range directoryDamages {
			d.try(name, what, damage)
		}
	}
	if d.outcomes[api.PartitionUnavailable] == 0 || d.outcomes[api.PartitionDamaged] == 0 {
		t.Errorf("the damage shows nothing: %v", d.outcomes)
	}
}

// startDamaged starts a broker in whose topic "a" something is damaged, checks what it answers, and returns what has
// become of that partition.
func startDamaged(t *testing.T, what, dir string, values []string) string {
	t.Helper()
	b, err := brokertest.Open(t.Context(), broker.Options{DataDir: dir, Version: "test", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatalf("%s: the broker does not start: %v", what, err)
	}
	brokertest.Put(t, b, "b", 0, "second")
	brokertest.Await(t, b, "b", 0, "first", "second")
	info, err := b.Topic(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	got, offset := []string(nil), int64(0)
	for offset < int64(len(values)) {
		resp, err := b.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "a", Offset: offset}}})
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		p := resp.Partitions[0]
		got = append(got, recordtest.ValuesOf(t, p.Batches)...)
		resp.Release()
		if p.Err != nil {
			if !errcode.Is(p.Err, errcode.CorruptMessage) && !errcode.Is(p.Err, errcode.NotLeaderOrFollower) && !errcode.Is(p.Err, errcode.StorageFailed) {
				t.Errorf("%s: fetch from %d: %v", what, offset, p.Err)
			}
			break
		}
		if p.NextOffset == offset {
			t.Errorf("%s: ends at %d, %d were acknowledged, and no error", what, offset, len(values))
			break
		}
		offset = p.NextOffset
	}
	if !slices.Equal(got, values[:min(len(got), len(values))]) || len(got) > len(values) {
		t.Errorf("%s: returns something else than was written", what)
	}
	if err := b.Close(t.Context()); err != nil {
		t.Errorf("%s: close: %v", what, err)
	}
	return info.State[0].State
}
