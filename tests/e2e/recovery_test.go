package e2e

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// site is three brokers with one --join list, and the ids 1 to 3.
type site struct {
	t         *testing.T
	binary    string
	security  *harness.Security
	addresses []string
	brokers   []*harness.Broker
	env       []string // further variables of the brokers
}

func newSite(t *testing.T, binary string, security *harness.Security) *site {
	t.Helper()
	if binary == "" {
		binary = must(harness.Binary())(t)
	}
	s := &site{t: t, binary: binary, security: security, addresses: loopbackAddresses(3)}
	s.brokers = make([]*harness.Broker, len(s.addresses))
	return s
}

func startSite(t *testing.T, binary string) *site {
	t.Helper()
	s := newSite(t, binary, nil)
	s.start(0, 1, 2)
	return s
}

func (s *site) launch(i int, data string) *harness.Broker {
	s.brokers[i] = harness.Launch(s.t, harness.Options{
		Binary: s.binary, Security: s.security, Data: data, HTTP: s.addresses[i], Env: s.env,
		Args: []string{
			"--join", strings.Join(s.addresses, ","), "--cluster-size", "3", "--broker-id", fmt.Sprint(i + 1),
		},
	})
	return s.brokers[i]
}

// start starts brokers with the data that they had, if any.
func (s *site) start(numbers ...int) {
	s.t.Helper()
	for _, i := range numbers {
		data := ""
		if s.brokers[i] != nil {
			data = s.brokers[i].Data
		}
		s.launch(i, data)
	}
	for _, i := range numbers {
		s.brokers[i].WaitReady(s.t)
	}
}

func (s *site) client(i int) *client.Client { return s.brokers[i].Client(s.t) }

// settle waits until all brokers vote and every partition has all of its replicas.
func (s *site) settle() {
	c := s.client(0)
	replicatest.Await(s.t, "the cluster is whole", func() bool {
		cluster, err := c.Cluster(s.t.Context())
		return err == nil && harness.Health{Brokers: 3, InSync: true, NoMoves: true, NoLearners: true}.Check(cluster) == nil
	})
}

// awaitLeaders waits until the first broker knows a leader of each partition of some topics. A broker can be ready earlier,
// because its readiness ignores the partitions whose majority is still down.
func (s *site) awaitLeaders(topics ...string) {
	c := s.client(0)
	for _, name := range topics {
		replicatest.Await(s.t, name+" has its leaders", func() bool {
			described, err := c.Topic(s.t.Context(), name)
			return err == nil && !slices.ContainsFunc(described.State, func(p client.PartitionState) bool { return p.Leader == "" })
		})
	}
}

// place moves each partition of a topic with one replica to a broker id.
func (s *site) place(topic string, brokers ...int32) {
	s.t.Helper()
	moves := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
	for number, id := range brokers {
		moves.Partitions = append(moves.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(number), Replicas: []int32{id}})
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = append(q.Topics, moves)
	resp := must(s.askKafka(q))(s.t).(*kmsg.AlterPartitionAssignmentsResponse)
	if resp.ErrorCode != 0 || slices.ContainsFunc(resp.Topics[0].Partitions, func(p kmsg.AlterPartitionAssignmentsResponseTopicPartition) bool {
		return p.ErrorCode != 0
	}) {
		s.t.Fatalf("move the partitions of %s: %+v", topic, resp)
	}
	for i := range s.brokers {
		c := s.client(i)
		replicatest.Await(s.t, topic+" is in place", func() bool {
			described, err := c.Topic(s.t.Context(), topic)
			cluster, unknown := c.Cluster(s.t.Context())
			return err == nil && unknown == nil && len(cluster.Moves) == 0 &&
				slices.EqualFunc(described.State, brokers, func(p client.PartitionState, id int32) bool { return p.Leader == fmt.Sprint(id) })
		})
	}
}

// shell runs a command on the machine of a broker.
func (s *site) shell(i int, command string) (string, error) {
	b := s.brokers[i]
	command = strings.NewReplacer("sudo -u wasmill ", "", "/var/lib/wasmill", b.Data).Replace(command)
	cmd := exec.CommandContext(deadline(s.t), "sh", "-ec", "exec "+command)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(s.binary)+":"+os.Getenv("PATH"),
		"WASMILL_HTTP="+s.addresses[i], "WASMILL_SERVER="+b.URL)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// expect runs a command and checks whether it fails, and what it says.
func (s *site) expect(i int, command string, fails bool, says ...string) {
	s.t.Helper()
	out, err := s.shell(i, command)
	missing := func(text string) bool { return !strings.Contains(out, text) }
	if (err != nil) != fails || slices.ContainsFunc(says, missing) {
		s.t.Errorf("%s: %v, want %q in:\n%s", command, err, says, out)
	}
}

// follow runs a block of docs/recovery.md or docs/copies.md on the machine of a broker, and returns the output.
func (s *site) follow(i int, mark string) (said string) {
	s.t.Helper()
	text := must(os.ReadFile("../../docs/recovery.md"))(s.t)
	text = append(text, must(os.ReadFile("../../docs/copies.md"))(s.t)...)
	block := regexp.MustCompile("(?s)<!-- " + mark + " -->\n```sh\n(.*?)\n```").FindSubmatch(text)
	if block == nil {
		s.t.Fatalf("docs/recovery.md and docs/copies.md have no block %q", mark)
	}
	for command := range strings.SplitSeq(string(block[1]), "\n") {
		switch command {
		case "systemctl stop wasmill":
			s.brokers[i].Stop(s.t)
		case "systemctl start wasmill":
			s.launch(i, s.brokers[i].Data)
		default:
			out, err := s.shell(i, command)
			if said += out; err != nil {
				s.t.Fatalf("%s: %v\n%s", command, err, out)
			}
		}
	}
	return said
}

func fileHashes(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	hashes := map[string][sha256.Size]byte{}
	err := filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			hashes[name] = sha256.Sum256(must(os.ReadFile(name))(t))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

func copyOfData(t *testing.T, b *harness.Broker) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(b.Data)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantRecords(t *testing.T, c *client.Client, name string, want ...string) {
	t.Helper()
	awaitEnd(t, c, name, 0, int64(len(want)))
	if got := values(rows(t, c, name, 0)); !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", name, got, want)
	}
}

func commitValue(t *testing.T, c *client.Client, name, value string) {
	t.Helper()
	p := must(client.NewTransactionalProducer(deadline(t), c, client.TransactionOptions{ID: "writer"}))(t)
	err := p.Transact(deadline(t), func(tx *client.Transaction) error {
		return tx.Send(deadline(t), name, client.Record{Value: []byte(value)})
	})
	if err != nil {
		t.Fatal(err)
	}
}

func skipSlowRecovery(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
}

// sinkOf creates a sink. After a recovery, resume checks that it is halted before the last value, and then delivers all.
func (s *site) sinkOf(name string) (resume func(values ...string)) {
	var delivered sync.Map
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		delivered.Store(string(body), true)
	}))
	s.t.Cleanup(receiver.Close)
	s.expect(0, "wasmill sink create out --topic "+name+" --url "+receiver.URL, false)
	missing := func(value string) bool {
		_, found := delivered.Load(value)
		return !found
	}
	return func(values ...string) {
		if s.expect(0, "wasmill sink get out", false, "halted"); !missing(values[len(values)-1]) {
			s.t.Error("a sink of the recovered cluster has delivered before it was resumed")
		}
		s.expect(0, "wasmill sink resume out", false)
		replicatest.Await(s.t, "the sink delivers every record", func() bool { return !slices.ContainsFunc(values, missing) })
	}
}

// TestRecoverLostMajority follows docs/recovery.md after two of three brokers are lost.
func TestRecoverLostMajority(t *testing.T) {
	skipSlowRecovery(t)
	s := newSite(t, "", nil)
	s.env = []string{"WASMILL_ALLOW_OUTBOUND=127.0.0.1"}
	s.start(0, 1, 2)
	c := s.client(0)
	topic(t, c, "orders", 1)
	topic(t, c, "paid", 1)
	resumeSink := s.sinkOf("orders")
	harness.CreateTopic(t, c, client.TopicSpec{Name: "single", Partitions: 3, Replication: 1})
	produce(t, c, "orders", 0, "a", "b")
	commitValue(t, c, "paid", "before")
	must(c.ResetGroup(deadline(t), "billing", client.GroupReset{Topic: "orders", To: "1"}))(t)
	s.settle()
	s.brokers[0].Stop(t) // takes a metadata snapshot, so the survivor knows the topics without a quorum
	s.start(0)
	s.settle()
	c = s.client(0)
	s.brokers[2].Stop(t) // from here on, every commit needs the survivor
	produce(t, c, "orders", 0, "c")
	commitValue(t, c, "paid", "with two")
	must(c.ResetGroup(deadline(t), "billing", client.GroupReset{Topic: "orders", To: "2"}))(t)

	const recoverAll = "wasmill recover --data /var/lib/wasmill --lost 2,3"
	s.expect(0, recoverAll, true, "Stop all surviving brokers")
	s.brokers[0].Kill(t)
	s.expect(0, recoverAll, true, "named as lost is reachable: broker 2")
	s.brokers[1].Pause(t)
	s.expect(0, recoverAll, true, "named as lost is reachable: broker 2")
	s.brokers[1].Kill(t)
	s.expect(0, recoverAll+",7", true, `no broker "7"`)
	s.expect(0, recoverAll+",1", true, "this is broker 1")

	s.start(0)
	var reads sync.WaitGroup
	for _, read := range []string{"copy single orders", "count orders", "consume orders", "consume orders --tail 1"} {
		reads.Go(func() { s.expect(0, "wasmill "+read, true, "no leader confirmed", "wasmill recover") })
	}
	reads.Wait()
	report := s.follow(0, "dry-run")
	if strings.Count(report, "NO SURVIVING REPLICA") != 2 ||
		!strings.Contains(report, "orders/0: records from offset 3 on") {
		t.Errorf("the dry run says:\n%s", report)
	}
	before := fileHashes(t, s.brokers[0].Data)
	s.expect(0, recoverAll+" --dry-run", false, "needs --recreate-empty")
	s.expect(0, recoverAll, true, "--recreate-empty")
	if !maps.Equal(before, fileHashes(t, s.brokers[0].Data)) {
		t.Error("a dry run or a refused recovery has changed files")
	}
	s.follow(0, "recover")
	s.brokers[0].WaitReady(t)

	c = s.client(0)
	produce(t, c, "orders", 0, "d")
	commitValue(t, c, "paid", "after")
	for partition := range int32(3) {
		produce(t, c, "single", partition, "x")
	}
	s.expect(0, "wasmill consume orders --group billing --count 2", false, "c\nd\n")
	s.expect(0, "wasmill consume paid", false, "before\nwith two\nafter\n")
	resumeSink("a", "b", "c", "d")
	s.brokers[0].Stop(t)
	s.expect(0, recoverAll, false, "already been recovered")
	s.start(0)

	for _, i := range []int{1, 2} {
		lost := s.launch(i, s.brokers[i].Data)
		if lost.Wait(t); lost.ExitCode() == 0 || !strings.Contains(lost.Log(), "recovered without this broker") {
			t.Errorf("a lost broker says:\n%s", lost.Log())
		}
		s.brokers[i] = nil
	}
	s.start(1, 2)
	replicatest.Await(t, "the new brokers have the records", func() bool {
		first, _ := filepath.Glob(s.brokers[1].Data + "/partitions/orders.*/0/*.seg")
		second, _ := filepath.Glob(s.brokers[2].Data + "/partitions/orders.*/0/*.seg")
		return len(first) > 0 && len(second) > 0
	})
	s.settle()
	s.brokers[0].Kill(t)
	produceIdempotent(t, s.client(1), "orders", 0, "e")
	wantRecords(t, s.client(2), "orders", "a", "b", "c", "d", "e")
}

// recoverWithoutThird kills the brokers that run, and recovers the first two.
func (s *site) recoverWithoutThird(running ...int) {
	for _, i := range running {
		s.brokers[i].Kill(s.t)
	}
	var survivors sync.WaitGroup
	for i := range 2 {
		survivors.Go(func() { s.expect(i, "wasmill recover --data /var/lib/wasmill --lost 3 --recreate-empty", false) })
	}
	survivors.Wait()
	s.start(0, 1)
}

// keepsLongestLog recovers two survivors, of which the first has missed a record and a topic.
func keepsLongestLog(t *testing.T, binary string) bool {
	t.Helper()
	s := startSite(t, binary)
	c := s.client(1)
	topic(t, c, "orders", 1)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "pairs", Partitions: 3, Replication: 2})
	produce(t, c, "orders", 0, "early")
	for partition := range int32(3) {
		produce(t, c, "pairs", partition, "early")
	}
	s.settle()
	s.brokers[0].Stop(t)
	produce(t, c, "orders", 0, "late")
	topic(t, c, "late", 1)
	s.recoverWithoutThird(1, 2)
	c = s.client(0)
	produce(t, c, "late", 0, "x")
	for partition := range int32(3) {
		if offset := produce(t, c, "pairs", partition, "after"); offset != 1 {
			t.Errorf("pairs/%d continues at offset %d", partition, offset)
		}
	}
	produce(t, c, "orders", 0, "after")
	return slices.Equal(values(rows(t, c, "orders", 0)), []string{"early", "late", "after"})
}

// derivesReusedOffsets recovers a derivation whose source has lost a partition, while its output has survived.
func derivesReusedOffsets(t *testing.T, binary string) bool {
	t.Helper()
	s := startSite(t, binary)
	c := s.client(0)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "source", Partitions: 3, Replication: 1})
	topic(t, c, "output", 1)
	must(c.PutModule(deadline(t), "commands", wasmtest.Commands(0)))(t)
	must(c.PutDerivation(deadline(t), "copy", client.DerivationSpec{
		Topic: "source", Output: "output", StartFrom: client.Earliest, Stages: []client.Stage{{Module: "commands"}},
	}))(t)
	for partition := range int32(3) {
		produce(t, c, "source", partition, "keep before")
	}
	awaitEnd(t, c, "output", 0, 3)
	s.recoverWithoutThird(0, 1, 2)
	c = s.client(0)
	for partition := range int32(3) {
		produce(t, c, "source", partition, "keep first", "keep last")
	}
	count := func(value string) int {
		return strings.Count(strings.Join(values(rows(t, c, "output", 0)), ","), value)
	}
	replicatest.Await(t, "the last records are derived", func() bool { return count("last") >= 3 })
	return count("before") == 3 && count("first") == 3 && count("last") == 3
}

// Without a peer certificate, the command cannot ask who listens at a lost broker's address.
func TestRecoveryWithoutCertificateNoticesLiveBrokers(t *testing.T) {
	skipSlowRecovery(t)
	s := newSite(t, "", harness.NewSecurity(t))
	s.start(0, 1, 2)
	s.settle()
	s.brokers[0].Kill(t)
	s.expect(0, "wasmill recover --data /var/lib/wasmill --lost 2,3", true, "requires a peer certificate")
}

// A Kafka group must not skip the new records that take the offsets of lost ones.
func TestKafkaGroupAfterRecovery(t *testing.T) {
	skipSlowRecovery(t)
	s := startSite(t, "")
	harness.CreateTopic(t, s.client(0), client.TopicSpec{Name: "orders", Partitions: 3, Replication: 1})
	fill := func(values ...string) {
		for partition := range int32(3) {
			produce(t, s.client(0), "orders", partition, values...)
		}
	}
	commit := func(offset int64) {
		q := &kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders"}}}
		for partition := range int32(3) {
			q.Topics[0].Partitions = append(q.Topics[0].Partitions,
				kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: offset, LeaderEpoch: -1})
		}
		replicatest.Await(t, "the commit succeeds", func() bool {
			resp, err := s.askKafka(q)
			return err == nil && resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	}
	committed := func() (offsets []int64) {
		replicatest.Await(t, "the offsets are available", func() bool {
			resp, err := s.askKafka(&kmsg.OffsetFetchRequest{Group: "g"})
			if err != nil || len(resp.(*kmsg.OffsetFetchResponse).Topics) == 0 {
				return false
			}
			for _, p := range resp.(*kmsg.OffsetFetchResponse).Topics[0].Partitions {
				offsets = append(offsets, p.Offset)
			}
			return true
		})
		return slices.Sorted(slices.Values(offsets))
	}
	fill("a", "b")
	commit(2)
	s.settle()
	s.recoverWithoutThird(0, 1, 2)
	fill("c", "d", "e")
	if got := committed(); !slices.Equal(got, []int64{0, 2, 2}) {
		t.Errorf("after the loss of one partition, the group resumes at %v", got)
	}
	commit(3)
	if got := committed(); !slices.Equal(got, []int64{3, 3, 3}) {
		t.Errorf("after a new commit, the group resumes at %v", got)
	}
}

func (s *site) askKafka(q kmsg.Request) (kmsg.Response, error) {
	k := must(kgo.NewClient(kgo.SeedBrokers(s.brokers[0].Kafka)))(s.t)
	defer k.Close()
	return k.Request(deadline(s.t), q)
}

// refusesRecentCopy starts a snapshot of a running broker, which has the same epoch as its original.
func refusesRecentCopy(t *testing.T, binary string) bool {
	t.Helper()
	first := harness.Start(t, harness.Options{Binary: binary})
	original := harness.Start(t, harness.Options{Binary: binary, Args: []string{"--join", first.URL}})
	replicatest.Await(t, "the broker has recorded its epochs", func() bool {
		_, err := os.Stat(filepath.Join(original.Data, "epochs.json"))
		return err == nil
	})
	original.Pause(t)
	data := copyOfData(t, original)
	original.Resume(t)
	clone := harness.Launch(t, harness.Options{Binary: binary, Data: data, Args: []string{"--join", first.URL}})
	refused := !clone.Await(t) && strings.Contains(clone.Log(), "is still running at")
	if refused {
		harness.CreateTopic(t, original.Client(t), client.TopicSpec{Name: "orders", Replication: 2})
	}
	clone.Kill(t)
	original.Kill(t)
	return refused
}

// TestRecoverySafetyChecks runs each scenario with the real broker, and with one that lacks the check.
func TestRecoverySafetyChecks(t *testing.T) {
	skipSlowRecovery(t)
	const plan = "core/offline/recovery/plan.go"
	for name, c := range map[string]struct {
		holds  func(*testing.T, string) bool
		broken harness.Change
	}{
		"longest log": {keepsLongestLog, harness.Change{File: plan, Old: "order > 0:", New: "best.End.Index == 0:"}},
		"rewind":      {derivesReusedOffsets, harness.Change{File: plan, Old: "\tp.rewindDerivations()\n", New: ""}},
		"recent copy": {refusesRecentCopy, harness.Change{
			File: "core/broker/internal/cluster/copies.go", Old: "id == ms.ID", New: "id != ms.ID",
		}},
	} {
		t.Run(name+"/sound", func(t *testing.T) {
			t.Parallel()
			if !c.holds(t, "") {
				t.Error("the check fails")
			}
		})
		t.Run(name+"/broken", func(t *testing.T) {
			t.Parallel()
			if c.holds(t, harness.Variant(t, c.broken)) {
				t.Error("nothing is wrong without the check: the scenario proves nothing")
			}
		})
	}
}

// TestCopiesRunApart starts copies that were taken at different times beside their originals, with TLS and
// authentication.
func TestCopiesRunApart(t *testing.T) {
	skipSlowRecovery(t)
	security := harness.NewSecurity(t)
	live, drill := newSite(t, "", security), newSite(t, "", security)
	live.start(0, 1, 2)
	topic(t, live.client(0), "orders", 1)
	for i := range live.brokers {
		live.settle()
		produce(t, live.client(i), "orders", 0, fmt.Sprint(i))
		topic(t, live.client(i), fmt.Sprint("before-", i), 1)
		live.settle()
		live.brokers[i].Stop(t)
		drill.brokers[i] = &harness.Broker{Data: copyOfData(t, live.brokers[i])}
		live.start(i)
	}
	produce(t, live.client(0), "orders", 0, "live")

	drill.follow(0, "mark")
	drill.follow(1, "mark")
	awaitLog(t, drill.brokers[0], "waiting for other brokers to take part in the recovery")
	drill.follow(2, "mark")
	for _, b := range drill.brokers {
		b.WaitReady(t)
	}
	drill.settle()
	produce(t, drill.client(0), "orders", 0, "drill")
	produce(t, live.client(0), "orders", 0, "last")
	for i := range live.brokers {
		wantRecords(t, live.client(i), "orders", "0", "1", "2", "live", "last")
		wantRecords(t, drill.client(i), "orders", "0", "1", "2", "drill")
		produce(t, drill.client(i), "before-2", 0, "x")
	}
	for i, b := range must(drill.client(0).Brokers(deadline(t)))(t) {
		if b.HTTP != drill.brokers[i].URL {
			t.Errorf("the copies send clients to %s", b.HTTP)
		}
	}
}

// Its log has its registration, but only a quorum could tell that this is committed.
func TestABrokerThatHasJustJoinedRestartsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	s := startSite(t, "")
	for _, b := range slices.Backward(s.brokers) {
		b.Kill(t)
	}
	s.start(2)
	if _, err := s.client(2).Topics(deadline(t)); err != nil {
		t.Error(err)
	}
}
