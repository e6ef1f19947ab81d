package deadletter_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// The module byteN follows byte N of a value (wasmtest.Commands). The command e removes the last byte, so a value shows
// which stages it has passed: byte0 stands for a hash and byte2 for a mask. byte1 rejects the value; byte9 keeps it.
const value = "ere-123"

func stages(modules string) (all []api.Stage) {
	for n := range strings.FieldsSeq(modules) {
		all = append(all, api.Stage{Module: "byte" + n, OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead"})
	}
	return all
}

type site struct {
	*testing.T
	b *brokertest.Broker
}

func pushModules(t *testing.T, b *brokertest.Broker) {
	for _, at := range []int{0, 1, 2, 9} {
		brokertest.Push(t, b, fmt.Sprint("byte", at), wasmtest.Commands(at))
	}
}

func start(t *testing.T, dir string) *site {
	t.Parallel()
	s := &site{t, brokertest.OpenDir(t, dir)}
	pushModules(t, s.b)
	for _, name := range []string{"in", "out", "dead"} {
		brokertest.MakeTopic(t, s.b, name, 1)
	}
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) set(topic, modules string) {
	s.Helper()
	brokertest.SetPipeline(s, s.b, topic, stages(modules)...)
}

func (s *site) derive(modules string) {
	s.Helper()
	_, _, err := s.b.PutDerivation(s.Context(), "d", api.DerivationSpec{Topic: "in", Output: "out", Stages: stages(modules)}, nil)
	s.must(err)
}

// forge writes a dead letter with the given diagnostic headers.
func (s *site) forge(value, headers string) {
	s.Helper()
	in := broker.InputRecord{Record: record.Record{Value: []byte(value), Timestamp: time.Now().UnixMilli()}}
	for pair := range strings.FieldsSeq(headers) {
		k, v, _ := strings.Cut(pair, "=")
		in.Headers = append(in.Headers, record.RecordHeader{Key: []byte("wasmill." + k), Value: []byte(v)})
	}
	_, err := s.b.ProduceRecords(s.Context(), "dead", []broker.InputRecord{in})
	s.must(err)
}

func (s *site) letters() broker.DeadLetters {
	return broker.DeadLettersOf(s.b.Broker, "dead", 0, func(int) error { return nil })
}

// replay replays one letter, and checks its outcome and a part of its message.
func (s *site) replay(offset int64, r api.Replay, want api.ReplayOutcome, message string) {
	s.Helper()
	r.ID, r.Offset, r.EndOffset = "id", offset, offset+1
	result, err := s.letters().Replay(s.Context(), r)
	s.must(err)
	if got := result.Results[0]; got.Outcome != want || !strings.Contains(got.Message, message) {
		s.Fatalf("letter %d: %+v, want %s %q", offset, got, want, message)
	}
}

func (s *site) has(topic string, want ...string) {
	s.Helper()
	if got, _ := brokertest.Read(s, s.b, topic, 0, 0); !slices.Equal(got, want) {
		s.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// marked checks the destinations of each letter.
func (s *site) marked(want string) {
	s.Helper()
	page, err := s.letters().List(s.Context(), 0, 100)
	s.must(err)
	var got [][]string
	for _, l := range page.DeadLetters {
		got = append(got, l.ReplayedTo)
		for _, h := range l.Headers {
			if *h.Key != "wasmill.hops" {
				s.Errorf("letter %d has the header %s as its own", l.Offset, *h.Key)
			}
		}
	}
	if fmt.Sprint(got) != want {
		s.Fatalf("marks %v, want %s", got, want)
	}
}

var toIn, toOut = api.Replay{Destination: "in"}, api.Replay{Destination: "out", Source: "in"}

func TestResumeAndMark(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir)
	s.set("in", "0 1 2")
	brokertest.Put(t, s.b, "in", 0, value)
	s.replay(0, toIn, api.ReplayDeadLettered, "")
	s.has("dead", "ere-12", "ere-12")

	s.set("in", "2 0 9")
	s.replay(1, toIn, api.ReplayRejected, "--from-stage")
	s.replay(1, api.Replay{Destination: "in", FromStage: new(4)}, api.ReplayRejected, "at most 3")
	s.marked("[[in] []]")
	s.set("in", "0 9 2")
	s.replay(1, toIn, api.ReplayStored, "")
	s.has("in", "ere-1")

	s.must(s.b.DeletePipeline(t.Context(), "in", nil))
	brokertest.CloseBroker(t, s.b)
	s.b = brokertest.OpenDir(t, dir)
	s.marked("[[in] [in]]")
	s.replay(0, toIn, api.ReplayDuplicate, "")
	s.replay(1, api.Replay{Destination: "in", Again: true}, api.ReplayStored, "")
	s.replay(1, api.Replay{Destination: "in", Again: true}, api.ReplayDuplicate, "")
	s.has("in", "ere-1", "ere-12")

	s.must(s.b.DeleteTopic(t.Context(), "in"))
	brokertest.MakeTopic(t, s.b, "in", 1)
	s.marked("[[] []]")
	s.replay(1, toIn, api.ReplayStored, "")
}

func TestLettersThatDoNotRecordTheirStages(t *testing.T) {
	s := start(t, t.TempDir())
	s.set("in", "0 9 2")
	s.forge("ere-12", "error.code=7 stage=1 module=byte1@1 topic=in partition=0 offset=-1")
	s.forge("ere-45", "queue=q topic=in partition=0 offset=0")
	s.forge("ere-789", "error.code=7 stage=0 module=byte1@1 topic=in partition=0 offset=-1")
	s.replay(0, toIn, api.ReplayRejected, "does not record")
	s.replay(1, toIn, api.ReplayRejected, "already stored")
	s.replay(0, api.Replay{Destination: "in", FromStage: new(1)}, api.ReplayStored, "")
	s.replay(1, api.Replay{Destination: "in", FromStage: new(3)}, api.ReplayStored, "")
	s.replay(2, toIn, api.ReplayStored, "")
	s.has("in", "ere-1", "ere-45", "ere-7")
}

func TestReplayToAnotherTopic(t *testing.T) {
	s := start(t, t.TempDir())
	s.set("in", "0 1 2")
	brokertest.Put(t, s.b, "in", 0, value, value)
	s.replay(0, toOut, api.ReplayRejected, "may miss stages")
	s.replay(0, api.Replay{Destination: "out", Source: "in", FromStage: new(0)}, api.ReplayStored, "")
	s.set("out", "0 2")
	s.replay(1, toOut, api.ReplayStored, "")
	s.has("out", "ere-12", "ere-1")
	s.set("in", "0 2")
	s.replay(1, toIn, api.ReplayStored, "")
	s.marked("[[out] [in out]]")
	s.must(s.b.DeleteTopic(t.Context(), "in"))
	s.replay(1, api.Replay{Destination: "out", Source: "in", Again: true}, api.ReplayRejected, "no longer exists")
}

func TestRedactedLettersStayOutOfTheTopicOfTheirView(t *testing.T) {
	s := start(t, t.TempDir())
	s.pushBuiltin("privacy", "pii")
	for name, module := range map[string]string{"masked": "privacy", "filtered": "byte9"} {
		_, _, err := s.b.PutView(t.Context(), name, api.ViewSpec{Topic: "in", Stages: []api.Stage{{Module: module}}}, nil)
		s.must(err)
	}
	s.forge("hidden", "queue=q topic=masked partition=0 offset=0")
	s.forge("whole", "queue=q topic=filtered partition=0 offset=0")
	s.replay(0, api.Replay{Destination: "in", Source: "masked"}, api.ReplayRejected, "redacts again")
	s.replay(0, api.Replay{Destination: "out", Source: "masked"}, api.ReplayStored, "")
	s.replay(1, api.Replay{Destination: "in", Source: "filtered"}, api.ReplayStored, "")
	s.has("in", "whole")
	s.replay(0, api.Replay{Destination: "in", Source: "masked", FromStage: new(0)}, api.ReplayStored, "")
}

func TestResumeInADerivation(t *testing.T) {
	s := start(t, t.TempDir())
	s.derive("0 1 2")
	brokertest.Put(t, s.b, "in", 0, value, value, value)
	brokertest.Await(t, s.b, "dead", 0, "ere-12", "ere-12", "ere-12")
	s.replay(0, toIn, api.ReplayDeadLettered, "")
	s.derive("2 0 9")
	s.replay(1, toIn, api.ReplayRejected, "--from-stage")
	s.derive("0 9 2")
	s.replay(1, toIn, api.ReplayStored, "")
	s.replay(1, toOut, api.ReplayDuplicate, "")
	s.replay(3, api.Replay{Destination: "out"}, api.ReplayStored, "")
	s.forge("ere-45", "error.code=7 stage=1 module=byte1@1 topic=in partition=0 offset=0")
	s.replay(4, toIn, api.ReplayRejected, "does not record")
	s.replay(4, api.Replay{Destination: "out", FromStage: new(1)}, api.ReplayStored, "")
	s.has("out", "ere-1", "ere-1", "ere-4")
	s.has("in", value, value, value)

	s.must(s.b.DeleteDerivation(t.Context(), "d", nil))
	s.replay(2, toOut, api.ReplayRejected, "no longer exists")
	s.replay(2, api.Replay{Destination: "out", Source: "in", FromStage: new(0)}, api.ReplayStored, "")
	s.marked("[[out] [out] [out] [out] [out]]")
}

func TestResumeAfterAllWritesAndInACanary(t *testing.T) {
	s := start(t, t.TempDir())
	_, _, err := s.b.SetPipeline(t.Context(), "out", api.PipelineSpec{Stages: stages("0 1 2"), AllWrites: new(true)}, nil)
	s.must(err)
	_, _, err = s.b.SetPipeline(t.Context(), "dead", api.PipelineSpec{Stages: []api.Stage{{Module: "byte9"}}, AllWrites: new(true)}, nil)
	s.must(err)
	_, _, err = s.b.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "in", Output: "out", Stages: []api.Stage{{Module: "byte9"}}}, nil)
	s.must(err)
	brokertest.Put(t, s.b, "in", 0, value)
	replicatest.Await(t, "the record is derived", func() bool { // its position follows the dead letter
		d, err := s.b.Derivation(t.Context(), "d")
		return err == nil && len(d.Progress) == 1 && d.Progress[0].NextOffset == 1
	})
	brokertest.Await(t, s.b, "dead", 0, "ere-12")
	canary := api.PipelineSpec{Stages: stages("0 1 2"), Candidate: &api.CandidateSpec{Stages: stages("0 9 2"), Partitions: []int32{0}}}
	_, _, err = s.b.SetPipeline(t.Context(), "out", canary, nil)
	s.must(err)
	s.replay(0, api.Replay{Destination: "out", FromStage: new(1)}, api.ReplayRejected, "canary")
	s.replay(0, api.Replay{Destination: "out"}, api.ReplayStored, "")
	s.has("out", "ere-1")
	s.marked("[[out]]")
}

func TestConcurrentReplaysOnAllBrokers(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "in", 1)
	c.MakeTopic(t, "dead", 1)
	c.Lead(t, "in", 0, 1)
	sites := []*site{{t, c.Brokers[0]}, {t, c.Brokers[1]}}
	var want []string
	for i := range 6 {
		want = append(want, fmt.Sprint(i))
		sites[0].forge(want[i], "queue=q topic=in partition=0")
	}
	var replays sync.WaitGroup
	for i := range 2 * len(want) { // each letter twice, and all of them in one chunk of marks
		replays.Go(func() {
			r := api.Replay{ID: fmt.Sprint(i), Destination: "in", Offset: int64(i / 2), EndOffset: int64(i/2 + 1)}
			if _, err := sites[i%2].letters().Replay(t.Context(), r); err != nil {
				t.Error(err)
			}
		})
	}
	replays.Wait()
	for _, s := range sites {
		s.marked("[[in] [in] [in] [in] [in] [in]]")
	}
	brokertest.WantValues(t, brokertest.ReadAll(t, c.Brokers[1], "in", 1), want...)
}

// The producer has its own partitioner, so the key's hash would put the replayed record beside the others of its key.
func TestReplayIntoARepartitionedDerivationKeepsThePartition(t *testing.T) {
	s, key := start(t, t.TempDir()), []byte("a")
	brokertest.MakeTopic(t, s.b, "rows", 2)
	brokertest.MakeTopic(t, s.b, "firsts", 2)
	for _, name := range []string{"unique", "validate"} {
		wasm, err := plugins.Module(name)
		s.must(err)
		brokertest.Push(t, s.b, name, wasm)
	}
	derive := func(schema string) {
		_, _, err := s.b.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "rows", Output: "firsts", Stages: []api.Stage{
			{Module: "unique", Config: []byte(`{"by":"value","within":"1d"}`)},
			{Module: "validate", Config: []byte(`{"schema":` + schema + `}`), OnError: api.OnErrorDeadLetter, DeadLetterTopic: "dead"},
		}}, nil)
		s.must(err)
	}
	derive(`{"type":"string"}`)
	own := 1 - record.PartitionForKey(key, 2)
	_, err := s.b.ProduceRecords(t.Context(), "rows", []broker.InputRecord{{Partition: own, Record: record.Record{Key: key, Value: []byte("1")}}})
	s.must(err)
	brokertest.ReadN(t, s.b, "dead", 0, 1)
	derive(`{"type":"number"}`)
	s.replay(0, api.Replay{Destination: "firsts", Source: "rows"}, api.ReplayStored, "")
	got, _ := brokertest.Read(t, s.b, "firsts", own, 0)
	brokertest.WantValues(t, got, "1")
}

func (s *site) pushBuiltin(name, plugin string) {
	wasm, err := plugins.Module(plugin)
	s.must(err)
	brokertest.Push(s, s.b, name, wasm)
}

func TestAReplayAddsNoCopyThatATotalWouldCount(t *testing.T) {
	s := start(t, t.TempDir())
	brokertest.MakeTopic(t, s.b, "totals", 1)
	s.derive("1")
	_, _, err := s.b.PutDerivation(t.Context(), "sum", api.DerivationSpec{Topic: "in", Output: "totals", Stages: []api.Stage{{Module: "aggregate"}}}, nil)
	s.must(err)
	brokertest.Put(t, s.b, "in", 0, value)
	brokertest.Await(t, s.b, "dead", 0, value)
	s.derive("9")
	s.replay(0, toIn, api.ReplayStored, "")
	s.has("out", value)

	s.forge(value, "error.code=7 stage=0 module=aggregate@1 topic=in partition=0 offset=0 derivation=sum")
	s.forge(value, "error.code=7 stage=0 module=aggregate@1 topic=in partition=0 offset=0 derivation=gone")
	s.forge(value, "queue=q topic=in partition=0 offset=0")
	s.replay(1, toIn, api.ReplayRejected, "wasmill derive replay")
	s.replay(1, api.Replay{Destination: "in", FromStage: new(0)}, api.ReplayRejected, "wasmill derive replay")
	s.replay(2, toIn, api.ReplayRejected, "cannot be found")
	s.replay(3, toIn, api.ReplayRejected, "a second time")
	s.has("in", value)
}

func TestAMaskIsRecognizedUnderAnyName(t *testing.T) {
	s := start(t, t.TempDir())
	s.pushBuiltin("privacy", "pii")
	brokertest.SetPipeline(t, s.b, "in", api.Stage{Module: "privacy", Config: []byte(`{"on_found":"reject"}`), DeadLetterTopic: "dead"})
	brokertest.Put(t, s.b, "in", 0, `{"text":"ann@example.org"}`)
	s.replay(0, toOut, api.ReplayRejected, "may miss stages")
}
