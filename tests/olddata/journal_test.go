package olddata

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var updateJournal = flag.Bool("update-journal", false, "replace the archive of a directory with a journal")

const (
	journalArchive    = "testdata/journal/format-2.tar.gz"
	journalPartitions = 16
	// acknowledgedFile, in the data directory, has the number of acknowledged records per partition.
	acknowledgedFile = "acknowledged.json"
	segmentHeader    = 4096
)

func numbered(partition, offset int) string { return fmt.Sprintf("%d:%d", partition, offset) }

// TestJournalAfterPowerLoss kills a busy broker and erases from its segments what the journal holds.
func TestJournalAfterPowerLoss(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--journal-bytes", "8MiB"}})
	acknowledged := fillJournal(t, b)
	b.Kill(t)
	erased := eraseJournaled(t, b.Data)
	if erased == 0 {
		t.Skip("the journal is unused: syncs do not overlap on this disk, or a checkpoint has just emptied it")
	}
	text, err := json.Marshal(acknowledged)
	if err == nil {
		err = os.WriteFile(filepath.Join(b.Data, acknowledgedFile), text, 0o600)
	}
	if err == nil && *updateJournal {
		err = Pack(b.Data, journalArchive)
	}
	if err != nil {
		t.Fatal(err)
	}
	openJournaled(t, b.Data)
}

func TestJournalOfEarlierVersion(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	if err := Unpack(journalArchive, data); err != nil {
		t.Fatal(err)
	}
	openJournaled(t, data)
}

// fillJournal writes to all partitions at once, until some time after the broker has created its journal.
func fillJournal(t *testing.T, b *harness.Broker) []int {
	c := b.Client(t)
	spec := client.TopicSpec{Name: "busy", Partitions: journalPartitions, Config: map[string]string{"retention.ms": "-1"}}
	if _, err := c.CreateTopic(deadline(t), spec); err != nil {
		t.Fatal(err)
	}
	acknowledged := make([]int, journalPartitions)
	var producers sync.WaitGroup
	for p := range acknowledged {
		producers.Go(func() {
			for n, left := &acknowledged[p], 30; left > 0 && *n < 1000; *n++ {
				res, err := c.ProduceBatches(t.Context(), "busy", int32(p), recordtest.Batch(t, numbered(p, *n)))
				if err != nil || res.Err() != nil {
					t.Errorf("%+v: %v", res, err)
					return
				}
				if _, err := os.Stat(filepath.Join(b.Data, "journal")); err == nil {
					left--
				}
			}
		})
	}
	producers.Wait()
	return acknowledged
}

// eraseJournaled returns how many bytes it has changed.
func eraseJournaled(t *testing.T, data string) (erased int) {
	replayed, err := log.WithJournal(vfs.OS(), filepath.Join(data, "journal"))
	if err != nil {
		t.Fatal(err)
	}
	segments, _ := filepath.Glob(filepath.Join(data, "partitions", "busy.*", "*", "*.seg"))
	for _, name := range segments {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		empty := make([]byte, len(content))
		copy(empty, content[:segmentHeader])
		emptyErr := os.WriteFile(name, empty, 0o600)
		journaled, err := vfs.ReadFile(replayed, name)
		for i := segmentHeader; i < len(journaled); i++ {
			if journaled[i] != 0 {
				content[i] = 0
				erased++
			}
		}
		if err := errors.Join(emptyErr, err, os.WriteFile(name, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return erased
}

func openJournaled(t *testing.T, data string) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(data, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var acknowledged []int
	if err := json.Unmarshal([]byte(read(acknowledgedFile)), &acknowledged); err != nil {
		t.Fatal(err)
	}
	if format := read("wasmill.json"); !strings.Contains(format, `"format":2`) {
		t.Errorf("a version that ignores the journal would open this directory: %s", format)
	}
	if r := harness.Run(t, nil, "log", "verify", "--data", data); r.Code != 0 {
		t.Errorf("log verify: %+v", r)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(filepath.Join(data, "partitions", "busy.1", "0"), link); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"busy/0", link} {
		r := harness.Run(t, nil, "log", "dump", name, "--records", "--data", data)
		if !strings.Contains(r.Stdout, numbered(0, acknowledged[0]-1)) {
			t.Errorf("log dump %s lacks the last record: %+v", name, r)
		}
	}

	b := harness.Start(t, harness.Options{Data: data})
	c := b.Client(t)
	for p, n := range acknowledged {
		res, err := c.FetchPartition(deadline(t), client.PartitionFetch{Topic: "busy", Partition: int32(p)})
		if err != nil {
			t.Fatal(err)
		}
		values := recordtest.ValuesOf(t, res.Partitions[0].Batches)
		if len(values) == 0 || res.Partitions[0].HighWatermark != int64(n) {
			t.Errorf("partition %d ends at %d instead of %d", p, res.Partitions[0].HighWatermark, n)
		}
		for offset, value := range values {
			if value != numbered(p, offset) {
				t.Fatalf("partition %d has %q at offset %d", p, value, offset)
			}
		}
		res.Release()
	}
	b.Stop(t)
	_, err := os.Stat(filepath.Join(data, "journal"))
	if format := read("wasmill.json"); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(format, `"format":1`) {
		t.Errorf("after a clean shutdown: %s; journal: %v", format, err)
	}
}
