//go:build unix

package clients

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestConsumerResumesFromItsPosition(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 3)
		for chunk := range slices.Chunk(numbers(1000), 150) {
			e.fill(chunk...)
		}
		var read []string
		for position, before := "earliest", -1; len(read) > before && len(read) <= 1000; {
			before = len(read)
			position = e.ok(job{Op: "consume", Start: position, Bytes: 500}, func(r received) action {
				read = append(read, string(r.Value))
				return actionIf(len(read) == before+70, stop)
			}).Position
		}
		slices.Sort(read)
		e.equal("read", read, numbers(1000))
		e.equal("read from the end", len(e.read(job{Op: "consume", Start: "latest"}, 0)), 0)
	})
}

func TestSeekInALoop(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill(sequence("%d", 6)...)
		seeks, read := map[string]action{"0123": "0:1", "01231": "0:4", "0123145": "0:3"}, ""
		e.ok(job{Op: "consume"}, func(r received) action {
			read += string(r.Value)
			return actionIf(seeks[read] != "", seeks[read])
		})
		e.equal("read", read, "0123145345")
	})
}

func TestPositionSkipsFilteredRecords(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.must(e.admin.PutView(e.ctx, "v", "t", e.commands()))
		e.fill(slices.Replace(sequence("drop %d", 1000), 900, 901, "900")...)
		var offsets []int64
		res := e.ok(job{Op: "consume", Topic: "v", Bytes: 100}, func(r received) action {
			offsets = append(offsets, r.Offset)
			return next
		})
		e.equal("offsets and position", []any{offsets, res.Position}, []any{[]int64{900}, "0:1000"})
	})
}

func TestFollow(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		all := numbers(51)
		e.fill(all[0])
		var read []string
		e.ok(job{Op: "consume", Follow: true}, func(r received) action {
			read = append(read, string(r.Value))
			e.fill(all[len(read)])
			return actionIf(len(read) == 50, stop)
		})
		e.equal("read", read, all[:50])
	})
}

func TestRecreatedTopicIsReadFromTheBeginning(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill("old")
		var read []string
		e.ok(job{Op: "consume", Follow: true}, func(r received) action {
			if read = append(read, string(r.Value)); len(read) == 1 {
				e.must(nil, e.admin.DeleteTopic(e.ctx, "t"))
				e.topic("t", 1)
				e.fill("new")
			}
			return actionIf(len(read) == 2, stop)
		})
		e.equal("read", read, []string{"old", "new"})
	})
}

// The position exceeds the proxy's limit on URLs and headers.
func TestManyPartitions(t *testing.T) {
	conform(t, func(e *env) {
		const partitions = 1030 // more than one fetch may name
		e.topic("t", partitions, "flush=relaxed")
		e.fill("old")
		position := e.ok(job{Op: "consume", Start: "latest"}, nil).Position
		for _, partition := range []int32{0, partitions - 1} {
			e.must(e.admin.ProduceValue(e.ctx, "t", client.Value{Partition: partition, Value: []byte("new")}))
		}
		e.equal("read", values(e.read(job{Op: "consume", Start: position}, 0)), []string{"new", "new"})
		e.broker.Kill(e) // faster than closing every partition
	})
}

func TestEveryAcceptedRecordIsReadable(t *testing.T) {
	conform(t, func(e *env) {
		const unlimited = "9223372036854775807"
		e.topic("t", 1, "retention.ms=-1",
			"message.timestamp.before.max.ms="+unlimited, "message.timestamp.after.max.ms="+unlimited)
		e.topic("out", 1)
		p, err := client.NewProducer(e.ctx, e.admin, client.ProducerOptions{Topic: "t"})
		e.must(nil, err)
		defer p.Close(e.ctx)
		const yearZero = -62160000000000
		odd := []byte("caf\xe9")
		for _, timestamp := range []int64{yearZero, 1 << 60, -1} {
			headers := []client.RecordHeader{{Key: odd, Value: odd}}
			e.must(p.SendSync(e.ctx, client.Record{Key: odd, Value: odd, Headers: headers, Timestamp: timestamp}))
		}
		e.must(e.admin.PutQueue(e.ctx, "q", client.QueueSpec{Topic: "t"}))
		read := slices.Concat(e.read(job{Op: "consume"}, 0), e.read(job{Op: "work"}, 3), e.read(job{Op: "group"}, 1))
		e.processAll(3)
		read = append(read, e.stored("out")...)
		e.equal("records", len(read), 10)
		for _, r := range read {
			e.equal("value and headers", []any{r.Value, r.Headers}, []any{odd, [][2][]byte{{odd, odd}}})
		}
	})
}

func TestDamagedPartitionIsReported(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 2, "segment.bytes=65536")
		e.topic("out", 1)
		e.fill("the victim", "healthy")
		for range 12 {
			e.fill(strings.Repeat("x", 20000))
		}
		e.broker.Stop(e)
		e.must(nil, filepath.WalkDir(e.broker.Data+"/partitions", func(path string, _ fs.DirEntry, err error) error {
			if data, _ := os.ReadFile(path); bytes.Contains(data, []byte("the victim")) {
				return os.WriteFile(path, bytes.ReplaceAll(data, []byte("the victim"), []byte("the damage")), 0o600)
			}
			return err
		}))
		e.start()
		for _, j := range []job{{Op: "process"}, {Op: "group"}, {Op: "consume", NoRetry: true}} {
			e.equal("error of "+j.Op, e.run(j, nil).Error, "CORRUPT_MESSAGE")
		}
		e.equal("processed", values(e.stored("out")), []string{"healthy"})
		e.equal("committed", e.committed(), 1)
	})
}
