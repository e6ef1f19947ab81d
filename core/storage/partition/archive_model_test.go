package partition

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// tierModel is a tiered partition with what its readers are to get.
type tierModel struct {
	*tiered
	rig      *rig
	bucket   *bucket
	epochs   [2]int16 // by producer id
	written  []tierRecord
	ended    map[record.Transaction]bool // committed or not
	logStart int64
}

type tierRecord struct {
	value             string
	offset, timestamp int64
	epoch             int32
	in                *record.Transaction
}

func (m *tierModel) write(rt *rapid.T) {
	var in *record.Transaction
	if id := rapid.IntRange(0, len(m.epochs)).Draw(rt, "producer"); id < len(m.epochs) {
		in = &record.Transaction{ProducerID: int64(id), Epoch: m.epochs[id]}
	}
	var records []record.Record
	for i := range int64(3) {
		r := tierRecord{fmt.Sprintf("<%d>", len(m.written)), m.highWatermark.Load() + i, 0, CurrentEpoch(m.Partition), in}
		r.timestamp = r.offset + rapid.Int64Range(1, 20).Draw(rt, "timestamp")
		m.written = append(m.written, r)
		records = append(records, record.Record{Value: []byte(r.value + strings.Repeat(" ", 8<<10)), Timestamp: r.timestamp})
	}
	data := []byte(recordtest.Build(m.t, record.BuilderOptions{}, records...))
	if in != nil {
		data = in.Enlist(data)
	}
	_, err := m.Append(m.t.Context(), Append{Data: data, Registered: true})
	succeeds(rt, err, m.Sync(m.t.Context()))
}

func (m *tierModel) end(rt *rapid.T) {
	for id, epoch := range m.epochs {
		in := record.Transaction{ProducerID: int64(id), Epoch: epoch}
		m.ended[in] = rapid.Bool().Draw(rt, "commit")
		succeeds(rt, mark(m.t, m.Partition, in, m.ended[in]))
		m.epochs[id]++
	}
}

func (m *tierModel) visible() (all []tierRecord) {
	for _, r := range m.written {
		if r.offset >= m.logStart && r.offset < m.Bounds().HighWatermark && (r.in == nil || m.ended[*r.in]) {
			all = append(all, r)
		}
	}
	return all
}

func (m *tierModel) check(rt *rapid.T) {
	want, reader := m.visible(), Reader{Partition: m.Partition}
	got, err := history(m.t, reader, m.logStart, rapid.SampledFrom([]int{1, 1 << 20}).Draw(rt, "max bytes"))
	if err != nil || m.Bounds().LogStart != m.logStart ||
		!slices.EqualFunc(got, want, func(v string, r tierRecord) bool { return v == r.value }) {
		rt.Fatalf("read %q within %+v, %v; want %+v from %d", got, m.Bounds(), err, want, m.logStart)
	}
	if len(want) == 0 {
		return
	}
	r := rapid.SampledFrom(want).Draw(rt, "record")
	first := want[slices.IndexFunc(want, func(o tierRecord) bool { return o.timestamp >= r.timestamp })]
	if found, err := reader.First(m.t.Context(), r.timestamp); err != nil || found != (Found{first.offset, first.timestamp}) {
		rt.Fatalf("time %d is at %+v, %v; want %+v", r.timestamp, found, err, first)
	}
	if epoch, err := reader.EpochAt(r.offset); err != nil || epoch != r.epoch {
		rt.Fatalf("the epoch of %+v is %d, %v", r, epoch, err)
	}
	if valid, err := ValidateOffset(m.Partition, r.epoch, r.offset+1); err != nil || valid != r.offset+1 {
		rt.Fatalf("the position after %+v is rewound to %d, %v", r, valid, err)
	}
	if valid, err := ValidateOffset(m.Partition, r.epoch-1, r.offset+1); err != nil || valid > r.offset {
		rt.Fatalf("the position after %+v with an earlier epoch is valid up to %d, %v", r, valid, err)
	}
}

func (m *tierModel) restart(rt *rapid.T) {
	if rapid.Bool().Draw(rt, "power loss") {
		m.rig.fs, m.bucket = m.rig.fs.(*vfs.Mem).CrashClone(nil), m.bucket.replaced(m.bucket.mem.CrashClone(nil))
	}
	m.rig.close(m.Partition)
	m.tiered = openTiered(m.t, m.rig, m.bucket)
}

// checkStore requires that the store has nothing but the manifest's objects, and no aborted or purged record.
func (m *tierModel) checkStore(rt *rapid.T) {
	names, manifest := m.bucket.names("c"), m.machine.manifest()
	if len(names) != len(manifest.Extents) {
		rt.Fatalf("the store has %q for %+v", names, manifest.Extents)
	}
	var stored []byte
	for _, name := range names {
		stored = append(stored, m.bucket.get(name)...)
	}
	visible := m.visible()
	for _, r := range m.written {
		if want := r.offset < manifest.End() && slices.Contains(visible, r); bytes.Contains(stored, []byte(r.value+"  ")) != want {
			rt.Fatalf("%+v is in the store: %v", r, !want)
		}
	}
}

// TestTieredPartitionAgreesWithAModel interleaves transactions with uploads, store failures, purges and power losses.
func TestTieredPartitionAgreesWithAModel(t *testing.T) {
	remoteReads := 0
	property := func(rt *rapid.T) {
		m := &tierModel{rig: newRig(t, vfs.NewMem()), bucket: newBucket(t, vfs.NewMem()), ended: map[record.Transaction]bool{}}
		tierAll(&m.rig.config)
		m.rig.config.Flush = log.FlushRelaxed
		m.tiered = openTiered(t, m.rig, m.bucket)
		defer func() { m.rig.close(m.Partition) }()
		rt.Repeat(map[string]func(*rapid.T){
			"": m.check, "write": m.write, "write more": m.write, "write again": m.write, "end": m.end, "restart": m.restart,
			"round":  func(rt *rapid.T) { succeeds(rt, m.round()) },
			"settle": func(rt *rapid.T) { succeeds(rt, m.round(), m.round(), m.round(), m.round()) },
			"outage": func(rt *rapid.T) {
				m.bucket.fail(rapid.SampledFrom([]vfs.OpKind{vfs.OpWrite, vfs.OpSyncDir, vfs.OpRemove, vfs.OpReadDir}).Draw(rt, "failure"))
				_ = m.round() // it fails if it needs the operation
				m.bucket.fail()
			},
			"purge": func(rt *rapid.T) {
				var err error
				m.logStart, err = m.DeleteRecords(t.Context(), rapid.Int64Range(0, m.Bounds().HighWatermark/2).Draw(rt, "before"))
				_, erasing := m.Compact(Compaction{Work: func(int) error { return nil }})
				succeeds(rt, err, erasing)
			},
		})
		m.end(rt)
		m.restart(rt)
		succeeds(rt, m.settle())
		m.check(rt)
		m.checkStore(rt)
		if m.log.StartOffset() > m.logStart {
			remoteReads++
		}
	}
	for round := 0; remoteReads == 0 && round < 20; round++ {
		rapid.Check(t, property)
	}
	if remoteReads == 0 {
		t.Error("no record was read from the store")
	}
}
