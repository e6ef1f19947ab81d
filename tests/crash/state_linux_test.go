package crash

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// The derivation "machine" runs commands (sdk/rust/examples/state.rs) behind a stage that traps on a long "time", so that
// batches are bisected. stateModel is the same in plain Go.
type stateModel struct {
	time    int64
	values  map[string]string
	expires map[string]int64
	timers  []string // the time in 13 digits, then the key
	output  []string
}

func (m *stateModel) apply(r client.Record) {
	key := string(r.Key)
	command, argument, _ := strings.Cut(string(r.Value), " ")
	if command == "time" || command == "fail" || command == "reject" {
		return
	}
	n, _ := strconv.ParseInt(argument, 10, 64)
	m.time = max(m.time, r.Timestamp)
	maps.DeleteFunc(m.values, func(k, _ string) bool { return m.expires[k] != 0 && m.expires[k] <= m.time })
	switch timer := fmt.Sprintf("%013d%s", n, key); command {
	case "get":
		value, found := m.values[key]
		if !found {
			value = "none"
		}
		m.output = append(m.output, key+" "+value)
	case "put":
		m.values[key], m.expires[key] = argument, 0
	case "expire":
		m.values[key], m.expires[key] = "expiring", m.time+n
	case "delete":
		delete(m.values, key)
	case "range":
		for _, k := range slices.Sorted(maps.Keys(m.values)) {
			if k >= key && k < argument {
				m.output = append(m.output, key+" "+k+"="+m.values[k])
			}
		}
	case "set":
		if i, found := slices.BinarySearch(m.timers, timer); !found {
			m.timers = slices.Insert(m.timers, i, timer)
		}
	}
	for len(m.timers) > 0 && m.timers[0][:13] <= fmt.Sprintf("%013d", m.time) {
		m.output, m.timers = append(m.output, m.timers[0][13:]+" timer "+m.timers[0][:13]), m.timers[1:]
	}
}

func stateCommand(rng *rand.Rand, at int64) client.Record {
	n := rng.IntN(500)
	commands := []string{
		"get", "get", "get", fmt.Sprint("put ", at), fmt.Sprint("put ", at), fmt.Sprint("expire ", 1+rng.IntN(3000)), "delete",
		fmt.Sprintf("range k%03d", n+5), fmt.Sprint("set ", at+rng.Int64N(3000)),
	}
	if rng.IntN(100) == 0 {
		commands = []string{"time " + strings.Repeat("t", 30), "fail", "reject"}
	}
	return client.Record{
		Key: fmt.Appendf(nil, "k%03d", n), Value: []byte(commands[rng.IntN(len(commands))]), Timestamp: at - rng.Int64N(50),
	}
}

func must[T any](v T, err error) func(testing.TB) T { return harness.Must(v, err) }

func createMachine(t *testing.T, c *client.Client, partitions int32) {
	must(c.PutModule(t.Context(), "bisected", wasmtest.Commands(30)))(t)
	must(c.PutModule(t.Context(), "machine", must(os.ReadFile("../../sdk/rust/guests/state.wasm"))(t)))(t)
	for _, name := range []string{"commands", "results"} {
		harness.CreateTopic(t, c, client.TopicSpec{Name: name, Partitions: partitions})
	}
	must(c.PutDerivation(t.Context(), "machine", client.DerivationSpec{
		Topic: "commands", Output: "results",
		Stages: []client.Stage{{Module: "bisected", OnError: "drop", KeepsKeys: true}, {Module: "machine", OnError: "drop"}},
	}))(t)
}

func commandProducer(t *testing.T, c *client.Client) *client.Producer {
	return must(client.NewProducer(t.Context(), c, client.ProducerOptions{Topic: "commands"}))(t)
}

// sendCommands produces until stop is closed, and at least the given number of records.
func sendCommands(t *testing.T, p *client.Producer, seed uint64, least int, stop <-chan struct{}) {
	rng, start := rand.New(rand.NewPCG(seed, 0)), time.Now().Add(-time.Hour).UnixMilli() // future timestamps would wait for the clock
	for n := 0; ; n++ {
		_ = p.Send(t.Context(), stateCommand(rng, start+int64(n)), nil) // the model reads what was stored
		if n%50 != 0 || n < least {
			continue
		}
		select {
		case <-stop:
			_ = p.Close(t.Context())
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func readPartition(t *testing.T, c *client.Client, topic string, number int32, each func(client.Record)) {
	k := must(client.NewConsumer(t.Context(), c, client.ConsumerOptions{Topic: topic, Partitions: []int32{number}, End: client.Latest}))(t)
	for r, err := range k.Records(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		each(client.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp})
	}
}

// awaitState returns the state of a partition once it includes the source records before end.
func awaitState(t *testing.T, c *client.Client, number int32, end int64) client.StatePartition {
	for until := time.Now().Add(patience); ; <-time.After(50 * time.Millisecond) {
		s, err := client.ReadState(t.Context(), c, "machine", client.StateQuery{Partition: &number, Limit: 1000})
		if err == nil && s.Partitions[0].NextOffset >= end {
			return s.Partitions[0]
		}
		if time.Now().After(until) {
			d, _ := c.Derivation(t.Context(), "machine")
			t.Fatalf("the state of partition %d does not reach offset %d: %v; %+v", number, end, err, d)
		}
	}
}

// differencesFromModel compares the output and the state with the model.
func differencesFromModel(t *testing.T, c *client.Client, partitions int32) (differences []string) {
	for number := range partitions {
		m, end := stateModel{values: map[string]string{}, expires: map[string]int64{}}, int64(0)
		readPartition(t, c, "commands", number, func(r client.Record) { m.apply(r); end++ })
		values, output := map[string]string{}, []string{}
		for _, e := range awaitState(t, c, number, end).Entries {
			values[*e.Key] = *e.Value
		}
		readPartition(t, c, "results", number, func(r client.Record) { output = append(output, fmt.Sprintf("%s %s", r.Key, r.Value)) })
		t.Logf("partition %d: %d commands, %d results, %d keys", number, end, len(output), len(values))
		if len(m.output) == 0 || !slices.Equal(output, m.output) {
			differences = append(differences, fmt.Sprintf("partition %d: its %d results are not the model's %d", number, len(output), len(m.output)))
		}
		if !maps.Equal(values, m.values) {
			differences = append(differences, fmt.Sprintf("partition %d: its %d keys are not the model's %d", number, len(values), len(m.values)))
		}
	}
	return differences
}

func TestStateUnderClusterFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := setting(t, seedVariable, rand.Uint64())
	for seed := first; seed < first+setting(t, clusterRoundsVariable, 1); seed++ {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, seed), func(t *testing.T) {
			f := newFleet(t, seed, 3, "")
			createMachine(t, f.brokers[0].Client(t), 3)
			p, stop, stopped := f.producer("commands"), make(chan struct{}), make(chan struct{})
			go func() {
				defer close(stopped)
				sendCommands(t, p, seed, 1000, stop)
			}()
			f.kill(f.any())
			for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 10)) * time.Second); time.Now().Before(end); {
				f.wait(time.Second)
				f.fail()
			}
			f.heal()
			close(stop)
			<-stopped
			t.Log(f.done)
			for _, difference := range differencesFromModel(t, f.brokers[f.any()].Client(t), 3) {
				t.Error(difference)
			}
		})
	}
}

// killAndCompare kills a broker after a checkpoint, and then while it derives.
func killAndCompare(t *testing.T, binary string) []string {
	b, stop := harness.Start(t, harness.Options{Binary: binary}), make(chan struct{})
	close(stop)
	createMachine(t, b.Client(t), 1)
	for round := range uint64(4) {
		sendCommands(t, commandProducer(t, b.Client(t)), round, 5000, stop)
		if round == 0 {
			awaitState(t, b.Client(t), 0, 5000)
		}
		b.Kill(t)
		b = b.Restart(t)
	}
	return differencesFromModel(t, b.Client(t), 1)
}

func TestStateSurvivesKills(t *testing.T) {
	for _, difference := range killAndCompare(t, "") {
		t.Error(difference)
	}
}

func TestLostStateIsFound(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a broker; make test-full runs it")
	}
	binary := harness.Variant(t, harness.Change{
		File: "core/stream/statestore/changelog.go", Old: "set(r.Key, r.Value)", New: "set(r.Key, nil)",
	})
	if len(killAndCompare(t, binary)) == 0 {
		t.Error("a broker that loads no state agrees with the model")
	}
}

func TestStateQuotaPausesAndResetStartsOver(t *testing.T) {
	b, stop := harness.Start(t, harness.Options{Args: []string{"--max-state-bytes", "2048"}}), make(chan struct{})
	close(stop)
	c := b.Client(t)
	createMachine(t, c, 1)
	sendCommands(t, commandProducer(t, c), 1, 3000, stop)
	await := func(what string, done func() bool) {
		for until := time.Now().Add(patience); !done(); <-time.After(20 * time.Millisecond) {
			if time.Now().After(until) {
				t.Fatalf("not within %v: %s", patience, what)
			}
		}
	}
	await("the derivation pauses", func() bool {
		d := must(c.Derivation(t.Context(), "machine"))(t)
		return d.Paused && strings.Contains(d.Progress[0].Error, "--max-state-bytes")
	})
	b.Stop(t)
	c = harness.Start(t, harness.Options{Data: b.Data}).Client(t)
	must(c.AlterDerivation(t.Context(), "machine", client.DerivationChange{Paused: new(false)}))(t)
	for _, difference := range differencesFromModel(t, c, 1) {
		t.Error(difference)
	}
	changelog := "__derivation_state_1"
	if _, err := c.ProduceNDJSON(t.Context(), changelog, 0, []byte(`{"key":"k","value":"v"}`)); err == nil {
		t.Error("a client can write to the changelog")
	}
	must(c.Topic(t.Context(), changelog))(t)
	must(c.AlterDerivation(t.Context(), "machine", client.DerivationChange{StartFrom: "latest", AllowDataLoss: true}))(t)
	if s := awaitState(t, c, 0, 0); len(s.Entries) > 0 {
		t.Errorf("%d keys after a reset", len(s.Entries))
	}
	await("the old changelog is deleted", func() bool { _, err := c.Topic(t.Context(), changelog); return err != nil })
}
