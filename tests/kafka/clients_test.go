//go:build linux

package kafka

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// library is a client library and its driver. A driver has these commands:
//
//	produce SERVERS TOPIC TRANSACTIONAL_ID
//	consume SERVERS GROUP PROTOCOL TOPIC...
//	load SERVERS TOPIC
//
// The producer sends each input line "KEY VALUE". It runs the lines begin, commit, abort and flush, and prints them
// when they are done. The consumer prints "TOPIC PARTITION OFFSET VALUE" for each committed record. At the end of its
// input, it commits its offsets and exits. Both exit with an error on any failure that the library reports. The
// optional load prints the values of partition 0 until the client's position is the end offset.
type library struct {
	name        string
	driver      []string // nil for kcat, which needs none
	protocols   []string // one consumer group for each
	transacts   bool
	loads       bool // the driver has the command load
	atLeastOnce bool // it has no idempotent producer, so a retry may write a record twice
	// It does not look for another transaction coordinator if its own is unreachable, so its transactions avoid the kills.
	needsCoordinator bool
}

func libraries() []library {
	python := func(venv, driver string) []string {
		return []string{filepath.Join(installed, venv, "bin", "python"), "-u", "testdata/python/" + driver}
	}
	classic, both := []string{"classic"}, []string{"classic", "consumer"}
	all := []library{
		{name: "java", driver: java("java", "Driver"), protocols: both, transacts: true},
		{name: "confluent-kafka", driver: python("python", "confluent.py"), protocols: both, transacts: true},
		{
			name: "kafka-python-3", driver: python("python", "pure.py"), protocols: classic, transacts: true,
			needsCoordinator: true,
		},
		{
			name: "kafka-python-2", driver: python("python-old", "pure.py"), protocols: classic, atLeastOnce: true,
			loads: true,
		},
		{name: "aiokafka", driver: python("python", "aio.py"), protocols: classic, transacts: true, loads: true},
		{
			name: "aiokafka-old", driver: python("python-old", "aio.py"), protocols: classic, transacts: true, loads: true,
			needsCoordinator: true,
		},
		{name: "kafkajs", driver: []string{"node", "testdata/kafkajs/driver.mjs"}, protocols: classic, transacts: true},
		{name: "sarama", driver: []string{filepath.Join(installed, "sarama")}, protocols: classic, transacts: true},
		{
			name: "kafka-go", driver: []string{filepath.Join(installed, "kafkago")}, protocols: classic, atLeastOnce: true,
			loads: true,
		},
		{name: "kcat", protocols: classic},
	}
	if chosen := os.Getenv("WASMILL_TEST_KAFKA_CLIENTS"); chosen != "" {
		names := strings.Split(chosen, ",")
		all = slices.DeleteFunc(all, func(l library) bool { return !slices.Contains(names, l.name) })
	}
	return all
}

const (
	batch     = 1000 // records per step, of which the view shows one
	dropped   = 20   // further records per step, which the pipeline drops
	txnBatch  = 30
	cardInput = "4000123412341234"
)

// session is one library's part in TestClients.
type session struct {
	library
	producer, transactor *program
	consumers            []*program // one for each protocol
	sent                 int
	commands             map[*program]int    // how many each producer must have finished
	want                 map[string][]string // the values in each topic and view
	failed               bool
}

func (s *session) open(t *testing.T, c *cluster) {
	t.Helper()
	s.commands, s.want = map[*program]int{}, map[string][]string{}
	topics := []string{s.name, s.name + "-rare"}
	if s.driver == nil {
		s.producer = start(t, "kcat -P", "kcat", "-P", "-E", "-b", c.servers, "-t", s.name, "-K", " ", "-X",
			"enable.idempotence=true")
		s.consumers = append(s.consumers, start(t, "kcat -G", append([]string{
			"kcat", "-E", "-u", "-b", c.servers, "-X", "auto.offset.reset=earliest", "-f", `%t %p %o %s\n`,
			"-G", "kcat-classic",
		}, topics...)...))
		return
	}
	run := func(role string, args ...string) *program {
		return start(t, s.name+" "+role, slices.Concat(s.driver, args)...)
	}
	s.producer = run("producer", "produce", c.servers, s.name, "")
	if s.transacts {
		topics = append(topics, s.name+"-txn")
		s.transactor = run("transactional producer", "produce", c.servers, s.name+"-txn", s.name)
	}
	for _, protocol := range s.protocols {
		args := append([]string{"consume", c.servers, s.name + "-" + protocol, protocol}, topics...)
		s.consumers = append(s.consumers, run(protocol+" group", args...))
	}
}

// produce writes a batch to the topic that has the pipeline and the view.
func (s *session) produce(t *testing.T) {
	t.Helper()
	var lines []string
	for i := range batch {
		s.sent++
		rare := i == batch/2
		value := fmt.Sprintf(`{"n":%d,"rare":%t,"card":%q}`, s.sent, rare, cardInput)
		lines = append(lines, fmt.Sprintf("k%d %s", s.sent, value))
		value = strings.Replace(value, cardInput, "[redacted]", 1)
		s.want[s.name] = append(s.want[s.name], value)
		if rare {
			s.want[s.name+"-rare"] = append(s.want[s.name+"-rare"], value)
		}
	}
	for i := range dropped {
		lines = append(lines, fmt.Sprintf(`d%d {"n":0}`, i))
	}
	s.producer.write(t, lines...)
}

// transact passes commands to the transactional producer. "keep" and "lose" write records that consumers must and must
// not see.
func (s *session) transact(t *testing.T, commands ...string) {
	t.Helper()
	if !s.transacts {
		return
	}
	for _, command := range commands {
		if command != "keep" && command != "lose" {
			s.command(t, s.transactor, command)
			continue
		}
		for i := range txnBatch {
			s.sent++
			value := fmt.Sprintf(`{"n":%d,"fate":%q}`, s.sent, command)
			s.transactor.write(t, fmt.Sprintf("k%d %s", i, value))
			if command == "keep" {
				s.want[s.name+"-txn"] = append(s.want[s.name+"-txn"], value)
			}
		}
	}
}

func (s *session) command(t *testing.T, p *program, command string) {
	t.Helper()
	if s.driver != nil {
		s.commands[p]++
		p.write(t, command)
	}
}

func (s *session) awaitProducers(t *testing.T) {
	t.Helper()
	for p, want := range s.commands {
		eventually(t, func() error {
			if done := p.lines(); len(done) < want {
				return fmt.Errorf("%s has finished %q, want %d commands", p.name, done, want)
			}
			return nil
		}, p)
	}
}

// awaitConsumers waits until the consumers have every value except the last few of each topic.
func (s *session) awaitConsumers(t *testing.T, except int) {
	t.Helper()
	for _, p := range s.consumers {
		eventually(t, func() error {
			got, _ := s.received(t, p)
			for topic, want := range s.want {
				if len(got[topic]) < len(want)-except {
					return fmt.Errorf("%s has %d of %d records of %s", p.name, len(got[topic]), len(want), topic)
				}
			}
			return nil
		}, p)
	}
}

// received returns the distinct values that a consumer has printed, and the offsets that it should commit. A consumer
// may see an offset again after a rebalance. The log must hold each value once, in the order of sending.
func (s *session) received(t *testing.T, p *program) (map[string]map[string]bool, map[position]int64) {
	t.Helper()
	values, next, last := map[string]map[string]bool{}, map[position]int64{}, map[position]int{}
	for _, line := range p.lines() {
		var (
			at     position
			offset int64
			value  string
			fields struct{ N int }
		)
		_, err := fmt.Sscan(line, &at.topic, &at.partition, &offset, &value)
		if err != nil || json.Unmarshal([]byte(value), &fields) != nil {
			t.Fatalf("%s printed %q", p.name, line)
		}
		if values[at.topic] == nil {
			values[at.topic] = map[string]bool{}
		}
		switch seen := values[at.topic][value]; {
		case seen && offset < next[at]:
			continue
		case seen && s.atLeastOnce:
		case seen || fields.N <= last[at] || offset < next[at]:
			t.Fatalf("%s got a duplicate or reordered record: %s", p.name, line)
		}
		values[at.topic][value], next[at], last[at] = true, offset+1, fields.N
	}
	return values, next
}

// close ends the programs, and checks the values and the committed offsets.
func (s *session) close(t *testing.T, c *cluster) {
	t.Helper()
	s.producer.finish(t)
	if s.transacts {
		s.transactor.finish(t)
	}
	s.awaitConsumers(t, 0)
	for i, p := range s.consumers {
		s.verify(t, c, p, s.name+"-"+s.protocols[i])
	}
}

// buffered is the number of records that may still be in the producer's input buffer.
func (s *session) buffered() int {
	if s.driver == nil {
		return 100
	}
	return 0
}

func (s *session) verify(t *testing.T, c *cluster, p *program, group string) {
	t.Helper()
	if s.driver == nil {
		check(t, p.cmd.Process.Signal(syscall.SIGTERM))
	}
	p.finish(t)
	got, next := s.received(t, p)
	for topic, want := range s.want {
		if i := slices.IndexFunc(want, func(value string) bool { return !got[topic][value] }); i >= 0 {
			t.Errorf("%s did not get %s from %s", p.name, want[i], topic)
		}
		if len(got[topic]) != len(want) {
			t.Errorf("%s got %d records from %s, want %d", p.name, len(got[topic]), topic, len(want))
		}
	}
	var offsets map[position]int64
	eventually(t, func() (err error) { // the first request can use a connection to a broker that was killed
		offsets, err = c.committed(t.Context(), group)
		return err
	})
	var sparse []position
	for at, want := range next {
		if offsets[at] < want {
			t.Errorf("%s committed %d for %v, want at least %d", p.name, offsets[at], at, want)
		}
		if at.topic != s.name+"-txn" {
			sparse = append(sparse, at)
		}
	}
	c.awaitNoLag(t, group, sparse)
}

// TestClients runs all libraries at once against three brokers. It kills each broker in turn, with records in flight
// and a transaction open, so that leaders and coordinators fail over wherever they are.
func TestClients(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 3, nil)
	c.wasmill(t, "module", "push", "--builtin", "redact")
	c.wasmill(t, "module", "push", "--builtin", "filter")
	var sessions []*session
	for _, l := range libraries() {
		c.createTopics(t, l.name, l.name+"-txn")
		c.wasmill(t, "pipeline", "set", l.name, "--stage", `filter,config={"keep":"value.n > 0"}`,
			"--stage", `redact,config={"mask":["card"]}`)
		c.wasmill(t, "view", "create", l.name+"-rare", "--topic", l.name, "--stage",
			`filter,config={"keep":"value.rare == true"}`)
		sessions = append(sessions, &session{library: l})
	}
	if len(sessions) == 0 {
		t.Fatal("WASMILL_TEST_KAFKA_CLIENTS names no known client")
	}
	c.awaitReplicas(t)
	for _, s := range sessions {
		s.open(t, c)
	}
	// A library that fails a step leaves the scenario, and the others continue.
	step := func(name string, do func(t *testing.T, s *session)) {
		for _, s := range sessions {
			s.failed = s.failed || !t.Run(s.name+" "+name, func(t *testing.T) { do(t, s) })
		}
	}
	settle := func(t *testing.T, s *session) {
		s.awaitProducers(t)
		s.awaitConsumers(t, s.buffered())
	}
	step("produces", func(t *testing.T, s *session) {
		s.produce(t)
		s.command(t, s.producer, "flush")
		s.transact(t, "begin", "keep", "commit", "begin", "lose", "flush", "abort", "begin", "keep", "commit")
	})
	step("consumes", settle)
	for i, b := range c.Brokers {
		step("opens a transaction", func(t *testing.T, s *session) {
			s.transact(t, "begin", "keep", "flush")
			if s.needsCoordinator {
				s.transact(t, "commit")
			}
			s.awaitProducers(t)
		})
		step("produces before a kill", func(t *testing.T, s *session) { s.produce(t) })
		b.Kill(t)
		step("produces after a kill", func(t *testing.T, s *session) {
			s.produce(t)
			s.command(t, s.producer, "flush")
			if !s.needsCoordinator {
				s.transact(t, "keep", "commit")
			}
		})
		step("consumes after a kill", settle)
		c.restart(t, i)
	}
	step("commits", func(t *testing.T, s *session) { s.close(t, c) })
}

// kcat sends its whole input as one transaction.
func TestKcatTransactions(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 1, nil)
	c.createTopics(t, "orders")
	for _, value := range []string{"first", "second"} {
		p := start(t, "kcat -P", "kcat", "-P", "-b", c.servers, "-t", "orders", "-p", "0", "-X",
			"transactional.id=kcat")
		p.write(t, value)
		p.finish(t)
	}
	p := start(t, "kcat -C", "kcat", "-C", "-b", c.servers, "-t", "orders", "-p", "0", "-c", "2", "-f", `%o %s\n`)
	if got, want := p.finish(t), "0 first\n2 second\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Debian's librdkafka 2.0 repeats its nonce in the final SCRAM message.
func TestKcatWithSCRAM(t *testing.T) {
	needPrograms(t)
	security := harness.NewSecurity(t)
	c := startCluster(t, 1, security)
	c.wasmill(t, "user", "create", "ann", "--password-file", file(t, "ann-passphrase"))
	list := func(mechanism, password string) *program {
		return start(t, "kcat -L", "kcat", "-L", "-m", "60", "-b", c.servers, "-X", "security.protocol=SASL_SSL",
			"-X", "ssl.ca.location="+security.CAFile, "-X", "ssl.endpoint.identification.algorithm=none",
			"-X", "sasl.mechanism="+mechanism, "-X", "sasl.username=ann", "-X", "sasl.password="+password)
	}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		list(mechanism, "ann-passphrase").finish(t)
	}
	wrong := list("SCRAM-SHA-256", "wrong")
	eventually(t, func() error {
		if log := wrong.read("stderr"); !strings.Contains(log, "the user name or password is wrong") {
			return fmt.Errorf("kcat reports %q", log)
		}
		return nil
	}, wrong)
}
