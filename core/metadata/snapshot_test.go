package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

var update = flag.Bool("update", false, "rewrite golden files; only for a new format version")

func encode(t testing.TB, image *Image) []byte {
	t.Helper()
	data, err := image.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func golden(t *testing.T, name string, got []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return want
}

func TestSnapshotGolden(t *testing.T) {
	data := encode(t, world(t))
	want := golden(t, "image-v1.golden", data)
	if !bytes.Equal(data, want) {
		t.Fatalf("the same state has other bytes than before:\n%s\nwant\n%s", data, want)
	}
	image, err := DecodeImage(want)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(encode(t, image), want) {
		t.Fatalf("restored, it became %s", encode(t, image))
	}
}

// TestRetiringSnapshotGolden: an image that keeps replaced versions is of the second format version, which brokers
// that know only the first refuse.
func TestRetiringSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotSecond, "image-v2.golden",
		SetPipeline{Topic: "orders", Stages: stage("spare"), Retire: true},
		PutDerivation{Name: "copy", Topic: "orders", Output: "clean", Stages: stage("spare"), Retire: true})
}

// TestSourcePartitionsSnapshotGolden: the same of an image with a derivation that keeps what its source was.
func TestSourcePartitionsSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotSecond, "image-v2-source-partitions.golden",
		PutDerivation{Name: "new", Topic: "orders", Output: "dead", Stages: stage("spare"), Retire: true})
}

// TestProducerIDsSnapshotGolden: the same of an image whose producer ids begin elsewhere.
func TestProducerIDsSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotSecond, "image-v2-producer-ids.golden", AllocateProducerIDs{Count: 10, From: 1 << 40})
}

// TestBrokersSnapshotGolden: an image with brokers is of the third format version.
func TestBrokersSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotThird, "image-v3.golden", append(joinCommands(3),
		CreateTopic{Name: "new", Partitions: 2, Replication: 2, Replicas: [][]string{{"1", "2"}, {"3", "1"}}},
		MoveReplicas{Topic: 1, Partition: 1, Target: []string{"2"}}, CompleteMove{Topic: 1, Partition: 1, Target: []string{"2"}},
		MoveReplicas{Topic: 4, Partition: 0, Target: []string{"3", "2"}}, DrainBroker{ID: "1", Draining: true})...)
}

// TestPausedSnapshotGolden: so is one with a derivation that is paused.
func TestPausedSnapshotGolden(t *testing.T) {
	checkLater(t, snapshotThird, "image-v3-paused.golden", AlterDerivation{Name: "copy", Paused: ptr(true)})
}

// TestCandidateSnapshotGolden: so is one with a candidate of a pipeline, and a replaced one that took records.
func TestCandidateSnapshotGolden(t *testing.T) {
	try := func(c Candidate) Command {
		return SetPipeline{Topic: "orders", Stages: stage("redact"), Retire: true, Candidate: &c}
	}
	checkLater(t, snapshotThird, "image-v3-candidate.golden", try(Candidate{Stages: stage("spare"), Percent: 10}),
		try(Candidate{Stages: stage("spare"), Partitions: []int32{1, 0, 1}}), try(Candidate{Stages: stage("spare")}))
}

// checkLater compares the image after commands with a golden file of a later format version.
func checkLater(t *testing.T, version byte, name string, commands ...Command) {
	t.Helper()
	data := encode(t, build(t, append(worldCommands(), commands...)...))
	want := golden(t, name, data)
	if !bytes.Equal(data, want) || data[8] != version {
		t.Fatalf("the same state has other bytes than before:\n%s\nwant\n%s", data, want)
	}
	restored, err := DecodeImage(want)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(encode(t, restored), want) {
		t.Fatalf("restored, it became %s", encode(t, restored))
	}
	first := bytes.Clone(data)
	first[8] = version - 1
	if _, err := DecodeImage(first); !errors.Is(err, ErrSnapshotCorrupt) {
		t.Errorf("members of version %d under the version before: %v", version, err)
	}
}

func TestEmptySnapshot(t *testing.T) {
	image, err := DecodeImage(encode(t, NewImage()))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := Apply(image, Entry{noon, CreateTopic{Name: "a"}}); err != nil {
		t.Fatal(err)
	}
}

// seal puts a correct header before a body.
func seal(body string) []byte {
	out := make([]byte, snapshotHeader, snapshotHeader+len(body))
	copy(out, snapshotMagic)
	binary.LittleEndian.PutUint32(out[8:], snapshotVersion)
	binary.LittleEndian.PutUint32(out[12:], crc32.Checksum([]byte(body), castagnoli))
	binary.LittleEndian.PutUint64(out[16:], uint64(len(body)))
	return append(out, body...)
}

// sealAs is seal for a later format version.
func sealAs(version byte, body string) []byte {
	out := seal(body)
	out[8] = version
	return out
}

func TestDamagedSnapshot(t *testing.T) {
	good := encode(t, world(t))
	flipped := bytes.Clone(good)
	flipped[len(flipped)/2] ^= 1
	newer := bytes.Clone(good)
	newer[8] = snapshotNewest + 1
	doubled := strings.Replace(string(good[snapshotHeader:]), `"topics":[`, `"topics":[null,`, 1)
	tests := []struct {
		name string
		data []byte
		want error
	}{
		{"empty", nil, ErrSnapshotCorrupt},
		{"header only", good[:snapshotHeader], ErrSnapshotCorrupt},
		{"torn", good[:len(good)-1], ErrSnapshotCorrupt},
		{"longer", append(bytes.Clone(good), 0), ErrSnapshotCorrupt},
		{"flipped bit", flipped, ErrSnapshotCorrupt},
		{"other file", []byte(strings.Repeat("x", 100)), ErrSnapshotCorrupt},
		{"newer format", newer, ErrSnapshotVersion},
		{"not JSON", seal("{"), ErrSnapshotCorrupt},
		{"unknown member", seal(`{"soul":1}`), ErrSnapshotCorrupt},
		{"null topic", seal(doubled), ErrSnapshotCorrupt},
		{"topic twice", seal(`{"next_topic_id":9,"topics":[{"id":1,"name":"a"},{"id":2,"name":"a"}]}`), ErrSnapshotCorrupt},
		{"topic id twice", seal(`{"next_topic_id":9,"topics":[{"id":1,"name":"a"},{"id":1,"name":"b"}]}`), ErrSnapshotCorrupt},
		{"topic id from the future", seal(`{"next_topic_id":1,"topics":[{"id":1,"name":"a"}]}`), ErrSnapshotCorrupt},
		{"module order", seal(`{"modules":[{"name":"a","version":2},{"name":"a","version":1}]}`), ErrSnapshotCorrupt},
		{"view twice", seal(`{"views":[{"name":"a"},{"name":"a"}]}`), ErrSnapshotCorrupt},
		{"pipeline twice", seal(`{"pipelines":[{"topic":"a"},{"topic":"a"}]}`), ErrSnapshotCorrupt},
		{"source of fewer than no partitions", sealAs(snapshotSecond, `{"derivations":[{"name":"a","source_partitions":-1}]}`), ErrSnapshotCorrupt},
		{"null broker", sealAs(snapshotThird, `{"brokers":[null]}`), ErrSnapshotCorrupt},
		{"broker twice", sealAs(snapshotThird, `{"brokers":[{"id":"a"},{"id":"a"}],"first_broker":"a"}`), ErrSnapshotCorrupt},
		{"no first broker", sealAs(snapshotThird, `{"brokers":[{"id":"a"}]}`), ErrSnapshotCorrupt},
		{"replica at no broker", sealAs(snapshotThird, `{"next_topic_id":9,"topics":[{"id":1,"name":"t","partitions":1,"assignments":[{"replicas":["b"]}]}],"brokers":[{"id":"a"}],"first_broker":"a"}`), ErrSnapshotCorrupt},
		{"partition without replicas", sealAs(snapshotThird, `{"next_topic_id":9,"topics":[{"id":1,"name":"t","partitions":1,"assignments":[{"replicas":[]}]}],"brokers":[{"id":"a"}],"first_broker":"a"}`), ErrSnapshotCorrupt},
		{"too few assignments", sealAs(snapshotThird, `{"next_topic_id":9,"topics":[{"id":1,"name":"t","partitions":2,"assignments":[{"replicas":["a"]}]}],"brokers":[{"id":"a"}],"first_broker":"a"}`), ErrSnapshotCorrupt},
		{"null derivation", seal(`{"derivations":[null]}`), ErrSnapshotCorrupt},
		{"derivation twice", seal(`{"derivations":[{"name":"a"},{"name":"a"}]}`), ErrSnapshotCorrupt},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := DecodeImage(tt.data); !errors.Is(err, tt.want) {
				t.Fatalf("got %v, want %v", err, tt.want)
			}
		})
	}
}

func FuzzDecodeImage(f *testing.F) {
	f.Add(encode(f, NewImage())[snapshotHeader:])
	f.Add(encode(f, world(f))[snapshotHeader:])
	f.Add([]byte(`{"views":[{"name":"a","stages":[{"config": [ 1 ]}]}]}`))
	f.Add(encode(f, build(f, append(worldCommands(), joinCommands(2)...)...))[snapshotHeader:])
	f.Fuzz(func(t *testing.T, body []byte) {
		var image *Image
		var err error
		for version := range byte(snapshotNewest) {
			if image, err = DecodeImage(sealAs(version+1, string(body))); err == nil {
				break
			}
		}
		if err != nil {
			return
		}
		first := encode(t, image)
		back, err := DecodeImage(first)
		if err != nil {
			t.Fatalf("%q: what was written cannot be read: %v", body, err)
		}
		if !bytes.Equal(encode(t, back), first) {
			t.Fatalf("%q: bytes are not canonical", body)
		}
	})
}

// Every command's bytes stand in old logs: they must be read forever.
func TestCommandGolden(t *testing.T) {
	commands := append(worldCommands(),
		AlterTopic{Name: "orders", Partitions: 4, Config: map[string]*string{"flush": nil, "retention.ms": ptr("1")}},
		DeleteTopic{Name: "x"}, DeleteModule{Name: "m", Version: 2}, DeletePipeline{Topic: "t", Expected: ptr(uint64(3))},
		DeleteView{Name: "v"}, DeleteDerivation{Name: "d"},
		PutView{Name: "v", Topic: "t", Stages: []Stage{{Module: "m", Version: 1}}, Expected: ptr(uint64(0))},
		DeleteView{Name: "v", Expected: ptr(uint64(3))},
		PutDerivation{Name: "d", Topic: "t", Output: "u", Stages: []Stage{{Module: "m", Version: 1}}, Expected: ptr(uint64(3))},
		DeleteDerivation{Name: "d", Expected: ptr(uint64(4))},
		SetPipeline{Topic: "t", Stages: []Stage{{Module: "m", Version: 1}}, Retire: true}, DeletePipeline{Topic: "t", Retire: true},
		PutDerivation{Name: "d", Topic: "t", Output: "u", Stages: []Stage{{Module: "m", Version: 1}}, Retire: true},
		SettleDerivation{ID: 1, Version: 4}, AgreeVersion{Version: 2},
		AllocateProducerIDs{Count: 1000, From: 1 << 40},
		CreateTopic{Name: "t", Config: map[string]string{"message.timestamp.after.max.ms": "1"}},
		AlterTopic{Name: "t", Config: map[string]*string{"message.timestamp.before.max.ms": nil}},
		SettleDerivation{ID: 1, Version: 4, Keep: []uint64{2}},
		CreateTopic{Name: "t", Partitions: 2, Replication: 2, Replicas: [][]string{{"1", "2"}, {"2", "1"}}},
		AlterTopic{Name: "t", Partitions: 3, Replicas: [][]string{{"1", "2"}}}, AlterTopic{Name: "t", Replication: 3},
		RegisterBroker{ID: "1", Incarnation: "i", Peer: "a:1", HTTP: "a:2", Rack: "r", Knows: 3}, DrainBroker{ID: "1", Draining: true}, RemoveBroker{ID: "1"},
		MoveReplicas{Topic: 1, Partition: 2, Target: []string{"1", "2"}}, CompleteMove{Topic: 1, Partition: 2, Target: []string{"1", "2"}, Moved: 1},
		HaltDerivation{Name: "d", Version: 2, Resumed: 1, Reason: "it loops"},
		AlterDerivation{Name: "d", Paused: ptr(true)}, AlterDerivation{Name: "d", StartFrom: "latest", Expected: ptr(uint64(3))},
		PutDerivation{Name: "d", Topic: "t", Output: "u", Stages: []Stage{{Module: "m", Version: 1}}, Begin: "7"},
		CreateTopic{Name: "t", Config: map[string]string{"cleanup.policy": "compact"}},
		AlterTopic{Name: "t", Config: map[string]*string{"min.compaction.lag.ms": nil}},
		SetPipeline{Topic: "t", Stages: []Stage{}, Retire: true, Candidate: &Candidate{Stages: []Stage{{Module: "m", Version: 2}}, Percent: 10, Partitions: []int32{1}}})
	commands = append(commands, accessCommands()...)
	commands = append(commands, replacement("2"), DrainAndShrink{ID: "1", Topics: []string{"t"}})
	commands = append(commands, SetPipeline{Topic: "t", Stages: []Stage{{Module: "m", Version: 1}}, AllWrites: ptr(true)})
	commands = append(commands, PutDerivation{
		Name: "d", Topic: "t", Output: "u", Stages: []Stage{{Module: "m", Version: 1, OnError: "pause", ID: "a"}},
		IdleTimeoutMS: -1, DefaultIdleTimeoutMS: 30000, Stateful: []string{"m@1"},
	})
	commands = append(commands, encodingCommands()...)
	commands = append(commands, connectorCommands()...)
	commands = append(commands, Extend(CreateTopic{Name: "t", Config: map[string]string{keyRemote: "true"}}), MarkTierStore{Directory: "c", Mark: 7})
	commands = append(commands, AdoptObjects{Directory: "c", Origin: "b"}, TakeOver{Copy: 7, Directory: "c-7"})
	commands = append(commands, CreateTopic{Name: "t", Restoring: "backup/t"}, FinishRestore{Topic: 1})
	commands = append(commands, AlterTopic{Name: "t", Partitions: 3, Ends: []int64{7, 0}}, NoteRoutes{ID: 1, Topics: []string{"t"}})
	commands = append(commands, NoteStrays{ID: 1, Version: 2, Found: "no key"})
	commands = append(commands, NoteRoutes{Pipeline: "t", Topics: []string{"u"}}, NoteEnd{Topic: 1, Partition: 1, Partitions: 3, End: 7})
	commands = append(commands, SwitchFlow{ID: 1, Commands: Commands{DeleteView{Name: "v"}}, Switched: map[string][]string{"t": {"u"}}, Unmasked: map[string]Unmasked{
		"t": {Ends: []int64{7}, Guards: []Guard{{Rule: HidingRule{Path: "a", Detects: "b", Module: "m", Revised: true}, Of: []string{"u"}}}},
	}})
	commands = append(commands, deploymentCommands()...)
	commands = append(commands, failbackCommands()...)
	grouping := &Grouping{Stage: 1, By: "value.a", Stateful: true, Regroups: true, WasSplit: true}
	commands = append(commands, PutDerivation{Name: "d", Stages: []Stage{{Module: "m", KeepsKeys: true}}, Grouping: grouping},
		AlterDerivation{Name: "d", StartFrom: StartEarliest, Grouping: grouping}, AlterTopic{Name: "t", Partitions: 3, Followers: []string{"u"}})
	commands = append(commands, NoteStrays{ID: 1, Version: 2, RuledOut: Murmur2, Foreign: true},
		OrderRows{Name: "d", Version: 2, Grouping: Grouping{Stage: 1, By: GroupByKey, Orders: true, Merged: true}, Late: true})
	commands = append(commands, SetMaintenance{ID: "1", Enabled: true}, NoteDueHeader{Topic: 1})
	commands = append(commands, SkipInView{Name: "v", Expected: 1, Skip: ViewSkip{Partition: 2, Offset: 3}, LogStart: 1})
	commands = append(commands, AdvanceRebuild{ID: 2, Attempt: 1, Claims: true, Phase: RebuildWriting, Problem: "p"}, CancelRebuild{Name: "d"},
		BeginRebuild{Put: PutDerivation{Name: "d"}, StandIns: []StandIn{{Topic: "t", Letters: true}}, StartFrom: StartLatest, Frozen: true, Mixed: true})
	var lines bytes.Buffer
	seen := map[string]bool{}
	for _, c := range commands {
		data, err := EncodeEntry(Entry{noon.Add(1234567), c})
		if err != nil {
			t.Fatal(err)
		}
		kind, _ := c.kind()
		seen[kind] = true
		lines.Write(append(data, '\n'))
	}
	for kind := range decoders {
		if !seen[kind] {
			t.Errorf("no golden line for %s", kind)
		}
	}
	want := golden(t, "commands-v1.golden", lines.Bytes())
	if !bytes.Equal(lines.Bytes(), want) {
		t.Fatalf("got\n%s\nwant\n%s", lines.Bytes(), want)
	}
	for line := range bytes.Lines(want) {
		entry, err := DecodeEntry(line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		again, err := EncodeEntry(entry)
		if err != nil || string(again)+"\n" != string(line) {
			t.Fatalf("%s became %s, %v", line, again, err)
		}
	}
}

func TestDecodeEntryRefuses(t *testing.T) {
	const at = `"at":"2026-03-01T12:00:00Z"`
	tests := []struct {
		name string
		data string
		want errcode.Code
	}{
		{"nothing", "", errcode.InvalidRequest},
		{"not JSON", "hello", errcode.InvalidRequest},
		{"unknown type", `{"type":"fly","v":1,` + at + `,"data":{}}`, errcode.UnsupportedVersion},
		{"newer version", `{"type":"delete_view","v":2,` + at + `,"data":{"name":"v"}}`, errcode.UnsupportedVersion},
		{"version beyond the newest", `{"type":"delete_view","v":3,` + at + `,"data":{"name":"v","more":1}}`, errcode.UnsupportedVersion},
		{"newer version of a command with one", `{"type":"delete_topic","v":2,` + at + `,"data":{"name":"v","more":1}}`, errcode.UnsupportedVersion},
		{"version too low for its members", `{"type":"delete_view","v":1,` + at + `,"data":{"name":"v","expected":1}}`, errcode.UnsupportedVersion},
		{"agreement on a newer version", `{"type":"agree_version","v":1,` + at + `,"data":{"version":99}}`, errcode.UnsupportedVersion},
		{"agreement on no version", `{"type":"agree_version","v":1,` + at + `,"data":{"version":0}}`, errcode.InvalidRequest},
		{"no version", `{"type":"delete_view",` + at + `,"data":{"name":"v"}}`, errcode.UnsupportedVersion},
		{"unknown member", `{"type":"delete_view","v":1,` + at + `,"data":{"name":"v","soul":1}}`, errcode.InvalidRequest},
		{"unknown member outside", `{"type":"delete_view","v":1,"x":1,` + at + `,"data":{"name":"v"}}`, errcode.InvalidRequest},
		{"no data", `{"type":"delete_view","v":1,` + at + `}`, errcode.InvalidRequest},
		{"two values", `{"type":"delete_view","v":1,` + at + `,"data":{}} {}`, errcode.InvalidRequest},
		{"broken time", `{"type":"delete_view","v":1,"at":"now","data":{}}`, errcode.InvalidRequest},
		{"too long", strings.Repeat(" ", MaxCommandBytes+1), errcode.RecordListTooLarge},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := DecodeEntry([]byte(tt.data)); !errcode.Is(err, tt.want) {
				t.Fatalf("got %v, want %v", err, tt.want)
			}
		})
	}
}

func TestEncodeEntryRefuses(t *testing.T) {
	if _, err := EncodeEntry(Entry{noon, nil}); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("no command: %v", err)
	}
	huge := PutView{Name: strings.Repeat("x", MaxCommandBytes)}
	if _, err := EncodeEntry(Entry{noon, huge}); !errcode.Is(err, errcode.RecordListTooLarge) {
		t.Errorf("huge command: %v", err)
	}
	broken := PutView{Stages: []Stage{{Config: []byte("{")}}}
	if _, err := EncodeEntry(Entry{noon, broken}); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("broken config: %v", err)
	}
	if _, _, err := Apply(NewImage(), Entry{time.Date(12000, 1, 1, 0, 0, 0, 0, time.UTC), CreateTopic{Name: "a"}}); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("far future: %v", err)
	}
}

func FuzzDecodeEntry(f *testing.F) {
	for _, c := range worldCommands() {
		data, err := EncodeEntry(Entry{noon, c})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	for _, line := range []string{
		`{"type":"register_broker","v":1,"at":"2026-03-01T12:00:00Z","data":{"id":"4","incarnation":"d","peer":"a:1","http":"a:2","knows":3}}`,
		`{"type":"create_topic","v":3,"at":"2026-03-01T12:00:00Z","data":{"name":"t","replicas":[["2"]]}}`,
		`{"type":"move_replicas","v":1,"at":"2026-03-01T12:00:00Z","data":{"topic":1,"partition":0,"target":["2"]}}`,
	} {
		f.Add([]byte(line))
	}
	f.Add([]byte(`{"type":"create_topic","v":1,"at":"0000-01-01T00:00:00+23:59","data":{"name":"a"}}`))
	start := build(f, append(worldCommands(), joinCommands(3)...)...)
	f.Fuzz(func(t *testing.T, data []byte) {
		entry, err := DecodeEntry(data)
		if err != nil {
			if errcode.From(err).Code == errcode.Unknown {
				t.Fatalf("%q: an error without a code: %v", data, err)
			}
			return
		}
		image, _, err := Apply(start, entry)
		if err != nil && errcode.From(err).Code == errcode.Unknown {
			t.Fatalf("%q: an error without a code: %v", data, err)
		}
		encoded := encode(t, image)
		back, err := DecodeImage(encoded)
		if err != nil || !bytes.Equal(encode(t, back), encoded) {
			t.Fatalf("%q: the image does not survive a snapshot: %v", data, err)
		}
	})
}
