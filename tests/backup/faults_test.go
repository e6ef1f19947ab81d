package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// frozen is a command that was stopped by a signal in the middle of its transfer.
type frozen struct {
	*exec.Cmd
	stderr *bufio.Reader
}

// freeze starts a throttled command and stops it at its first progress line.
func freeze(t *testing.T, args ...string) frozen {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), must(harness.Binary())(t), append(args, "--progress", "--rate", "4MB")...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	f := frozen{cmd, bufio.NewReader(must(cmd.StderrPipe())(t))}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.kill)
	if line, _ := f.stderr.ReadString('\n'); !strings.HasSuffix(line, "/s\n") {
		t.Fatalf("no progress: %s", line)
	}
	harness.Freeze(t, cmd.Process)
	return f
}

func (f frozen) kill() { _ = errors.Join(f.Process.Kill(), f.Wait()) }

func (f frozen) finish() (stderr string, err error) {
	err = f.Process.Signal(syscall.SIGCONT)
	text, _ := io.ReadAll(f.stderr)
	return string(text), errors.Join(err, f.Wait())
}

// files returns the contents of all files below a directory.
func files(t *testing.T, root string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all[name] = string(must(os.ReadFile(filepath.Join(root, name)))(t))
		}
		return err
	})
	return must(all, err)(t)
}

func TestKilledCommands(t *testing.T) {
	slow(t)
	b, location, data := harness.Start(t, harness.Options{}), t.TempDir(), t.TempDir()
	c, create := b.Client(t), []string{"backup", "create", location, "--server", b.URL}
	fill(t, c, "orders", 1)
	first := wasmill(t, nil, create...)
	fill(t, c, "orders", 30)

	killed := freeze(t, create...)
	refused(t, nil, exitFailure, "a backup is running", "backup", "prune", location, "--keep", "1")
	killed.kill()
	if got := wasmill(t, nil, "backup", "verify", location).ID; got != first.ID {
		t.Errorf("the newest backup is %s, want %s", got, first.ID)
	}
	wasmill(t, nil, create...)

	freeze(t, "restore", location, "--data", data).kill()
	refused(t, nil, exitFailure, "unfinished restore", "serve", "--data", data, "--http", "127.0.0.1:0")
	wasmill(t, nil, "restore", location, "--data", data)
	expectSame(t, c, harness.Start(t, harness.Options{Data: data}).Client(t), "orders")
}

func TestChangesDuringBackup(t *testing.T) {
	slow(t)
	b := harness.Start(t, harness.Options{Args: frequentMaintenance})
	c := b.Client(t)
	must(c.CreateTopic(t.Context(), client.TopicSpec{
		Name: "orders", Partitions: 1, Config: map[string]string{"segment.bytes": "1048576"},
	}))(t)
	fill(t, c, "orders", 16)
	want := mustRead(t, c, "orders", 0)
	create := func(location string) frozen { return freeze(t, "backup", "create", location, "--server", b.URL) }
	size := func() (n int) {
		for _, name := range must(filepath.Glob(filepath.Join(b.Data, "partitions/orders.*/0/*.seg")))(t) {
			if info, err := os.Stat(name); err == nil {
				n += int(info.Size())
			}
		}
		return n
	}

	location := t.TempDir()
	running := create(location)
	must(c.DeleteRecords(t.Context(), "orders", 0, fmt.Sprint(want.end)))(t)
	b.WaitLog(t, "retention dropped segments")
	if stderr, err := running.finish(); err != nil {
		t.Fatalf("deleted records fail the backup: %v\n%s", err, stderr)
	}
	got := mustRead(t, restoreOne(t, nil, harness.Options{}, location).Client(t), "orders", 0)
	if !slices.EqualFunc(want.records, got.records, sameRecord) {
		t.Errorf("the backup has %d records, want %d", len(got.records), len(want.records))
	}
	harness.Eventually(t, patience, func(context.Context) error {
		if n := size(); n > 8<<20 {
			return fmt.Errorf("the backup still keeps %d bytes on the broker", n)
		}
		return nil
	})

	fill(t, c, "orders", 16)
	location, want = t.TempDir(), mustRead(t, c, "orders", 0)
	running = create(location)
	if err := c.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	if stderr, err := running.finish(); err != nil {
		t.Fatalf("the deleted topic fails the backup: %v\n%s", err, stderr)
	}
	wasmill(t, nil, "restore", location, "--topic", "orders", "--server", b.URL)
	if got := mustRead(t, c, "orders", 0); got.start != want.start || !slices.EqualFunc(want.records, got.records, sameRecord) {
		t.Errorf("the restored topic has %d records from offset %d, want %d from %d", len(got.records), got.start, len(want.records), want.start)
	}
}

func TestPartitionWithoutLeaderFailsBackup(t *testing.T) {
	slow(t)
	brokers, location := harness.StartCluster(t, 3, harness.Options{}).Brokers, t.TempDir()
	c := brokers[0].Client(t)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "single", Partitions: 3, Replication: 1})
	awaitReplicas(t, c, 3)
	brokers[2].Kill(t)
	refused(t, nil, exitBusy, "has no available leader", "backup", "create", location, "--server", brokers[0].URL,
		"--timeout", "2m")
	if list := wasmill(t, nil, "backup", "list", location).Backups; len(list) > 0 {
		t.Errorf("backups: %+v", list)
	}
}

func TestBadInput(t *testing.T) {
	slow(t)
	b, location := harness.Start(t, harness.Options{}), t.TempDir()
	fill(t, b.Client(t), "orders", 1)
	older := wasmill(t, nil, "backup", "create", location, "--server", b.URL)
	shared := files(t, location)
	fill(t, b.Client(t), "orders", 1)
	manifest := "backups/" + wasmill(t, nil, "backup", "create", location, "--server", b.URL).ID + ".json"
	stored, chunk := files(t, location), ""
	for name, content := range stored {
		if shared[name] == "" && len(content) > len(stored[chunk]) {
			chunk = name
		}
	}
	half := func(b []byte) []byte { return b[:len(b)/2] }
	flip := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
	newer := func(b []byte) []byte { return bytes.Replace(b, []byte(`"format":1`), []byte(`"format":2`), 1) }
	for _, bad := range []struct {
		file, says string
		change     func([]byte) []byte
	}{
		{manifest, "is damaged", half}, {manifest, "is damaged", flip}, {manifest, "newer version", newer},
		{chunk, "bytes instead of", half}, {chunk, "fails its checksum", flip},
	} {
		write := func(b []byte) { must(0, os.WriteFile(filepath.Join(location, bad.file), b, 0o600))(t) }
		write(bad.change([]byte(stored[bad.file])))
		data := t.TempDir()
		refused(t, nil, exitFailure, bad.says, "backup", "verify", location)
		refused(t, nil, exitFailure, bad.says, "restore", location, "--data", data)
		if len(files(t, data)) > 0 {
			refused(t, nil, exitFailure, "unfinished restore", "serve", "--data", data, "--http", "127.0.0.1:0")
		}
		if bad.says != "fails its checksum" {
			refused(t, nil, exitFailure, "nothing was deleted", "backup", "prune", location, "--keep", "1")
		}
		wasmill(t, nil, "restore", location, "--data", data, "--backup", older.ID)
		write([]byte(stored[bad.file]))
	}

	refused(t, nil, exitFailure, "is not empty", "restore", location, "--data", b.Data)
	refused(t, nil, exitFailure, "is not empty", "restore", location, "--data", location)
	refused(t, nil, exitFailure, "is not a backup location", "backup", "create", b.Data, "--server", b.URL)
	refused(t, nil, exitMissing, "is not a backup location", "backup", "prune", b.Data, "--keep", "1")
	refused(t, nil, exitMissing, "has no backup", "restore", location, "--data", t.TempDir(), "--backup", "../x")
	refused(t, nil, exitUsage, "directory or s3://", "backup", "list", "gs://bucket")
	refused(t, nil, exitUsage, "does not list broker", "restore", location, "--data", t.TempDir(),
		"--broker-id", "2", "--peers", "1=127.0.0.1:1", "--cluster-token", "x")
	if !maps.Equal(stored, files(t, location)) {
		t.Error("the backup location has changed")
	}
	fill(t, b.Client(t), "orders", 1)
}

// A restore keeps users, secrets and pipelines, and issues other producer ids than the original.
func TestSecuredCluster(t *testing.T) {
	slow(t)
	s, location := harness.NewSecurity(t), filepath.Join(t.TempDir(), "backups")
	o := harness.Options{Security: s}
	brokers := harness.StartCluster(t, 2, o).Brokers
	c, ctx := brokers[0].Client(t), t.Context()
	security := client.NewSecurity(c)
	fill(t, c, "orders", 1)
	must(security.PutUser(ctx, "alice", "alice's password"))(t)
	must(security.CreateACLs(ctx, client.ACL{Principal: "User:alice", Role: "admin", Name: "*"}))(t)
	must(security.PutSecret(ctx, "key", "value"))(t)
	must(c.PutModule(ctx, "commands", wasmtest.Commands(0)))(t)
	must(c.SetPipeline(ctx, "orders", []client.Stage{{Module: "commands", OnError: "drop"}}))(t)
	must(c.AllocateProducerID(ctx))(t)
	create := []string{"backup", "create", location, "--server", brokers[1].URL, "--ca", s.CAFile}
	token := must(security.CreateToken(ctx, client.TokenSpec{Principal: "User:alice"}))(t).Token
	refused(t, []string{"WASMILL_TOKEN=" + token}, 4, "superuser", create...)
	wasmill(t, []string{"WASMILL_TOKEN=" + s.AdminToken}, create...)
	for name := range files(t, location) {
		if mode := must(os.Stat(filepath.Join(location, name)))(t).Mode().Perm(); mode != 0o600 {
			t.Errorf("%s has mode %v", name, mode)
		}
	}

	restored := restoreOne(t, nil, o, location, "--max-replication", "1", "--keep-records")
	alice := restored.ClientWith(t, client.Options{Username: "alice", Password: "alice's password"})
	if secrets := must(client.NewSecurity(alice).Secrets(ctx))(t); len(secrets) != 1 {
		t.Errorf("secrets: %+v", secrets)
	}
	must(alice.ProduceBatches(ctx, "orders", 0, recordtest.Batch(t, "dropped")))(t)
	expectSame(t, c, alice, "orders")
	if topic := must(alice.Topic(ctx, "orders"))(t); topic.Replication != 1 || topic.Config["retention.ms"] != "-1" {
		t.Errorf("topic: %+v", topic)
	}
	later, own := must(brokers[1].Client(t).AllocateProducerID(ctx))(t), must(restored.Client(t).AllocateProducerID(ctx))(t)
	if own.ID-later.ID < 1<<41 {
		t.Errorf("the original issued producer id %d, the restored cluster %d", later.ID, own.ID)
	}
}
