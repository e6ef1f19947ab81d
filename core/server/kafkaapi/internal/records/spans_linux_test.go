package records_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// largeValue is kept by wasmtest.Commands, and needs several steps of a socket's write.
var largeValue = "k" + strings.Repeat("x", 300_000)

// inFile reports whether a fetch of orders/0 leaves the batches at an offset in their file.
func (f *fixture) inFile(offset int64) bool {
	fetched, err := broker.NewPartitions(f.node.Broker).Fetch(f.Admin(), broker.DirectFetch{
		MaxBytes: 1 << 20, Spans: true, Partitions: []broker.DirectPartition{
			{Target: broker.Target{Topic: "orders", LeaderEpoch: -1}, Offset: offset, MaxBytes: 1 << 20},
		},
	})
	must(f.t, err)
	defer fetched.Release()
	return fetched.Partitions[0].Spans != nil
}

// awaitInFile fetches until the batches are verified. The broker's own writes to the file can end that state.
func (f *fixture) awaitInFile(offset int64) {
	f.t.Helper()
	for range 100 {
		if f.inFile(offset) {
			return
		}
	}
	f.t.Fatal("every fetch copies the batches")
}

func TestFetchFromFiles(t *testing.T) {
	f := start(t)
	f.write(batch(largeValue, "b"), 0)
	kafkatest.Ask[*kmsg.ProduceResponse](f.conn, produceRequest("orders", 1, batch("small")))
	for _, version := range []int16{4, 12} {
		f.awaitInFile(0)
		q := fetchRequest("orders", 0, 0)
		q.Version = version
		got := f.fetch(q)
		if show(t, got[0]) != "0:"+largeValue+" 1:b" || got[0].HighWatermark != 2 || show(t, got[1]) != "0:small" {
			t.Errorf("version %d: got %d bytes, then %+v", version, len(got[0].RecordBatches), got[1])
		}
	}
}

func TestVerifiedBatchesKeepTheirGaps(t *testing.T) {
	f := start(t)
	f.setPipeline("", "")
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	f.write(sequenced(id, 0, largeValue, "d"), 0)
	for range 2 {
		if got := show(t, f.fetch(fetchRequest("orders", 0))[0]); got != "0:"+largeValue+" 1:#" {
			t.Errorf("the response ends with %q", got[max(0, len(got)-10):])
		}
	}
}

func TestVerifiedBatchesAreNotServedAfterDamage(t *testing.T) {
	f := start(t)
	f.write(batch(largeValue), 0)
	f.awaitInFile(0)
	must(t, filepath.WalkDir(f.node.Options.DataDir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".seg") {
			return nil // temporary files come and go
		}
		content, err := os.ReadFile(name)
		must(t, err)
		at := bytes.Index(content, []byte(largeValue))
		if at < 0 {
			return nil
		}
		file, err := vfs.OS().Open(name)
		must(t, err)
		for before := vfs.ChangeTime(file); vfs.ChangeTime(file) == before; { // older kernels have a coarse clock
			_, err := file.WriteAt([]byte("y"), int64(at+1000))
			must(t, err)
		}
		return file.Close()
	}))
	if got := f.fetch(fetchRequest("orders", 0))[0]; got.ErrorCode != kerr.KafkaStorageError.Code || len(got.RecordBatches) > 0 {
		t.Errorf("got code %d and %d bytes", got.ErrorCode, len(got.RecordBatches))
	}
}
