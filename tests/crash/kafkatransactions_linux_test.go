package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// kafkaAddress is where the broker with an HTTP address serves Kafka clients.
func kafkaAddress(url string) string {
	return strings.TrimSuffix(strings.TrimPrefix(url, "http://"), "8640") + "8642"
}

// TestKafkaTransactionFaults runs idempotent and transactional Kafka producers through a routing pipeline, and groups
// that copy its output in transactions, while brokers, their network, a disk, the tier store and the clients fail. It always
// uses franz-go, with both transaction protocols. make kafka-faults adds librdkafka. Three members of the groups fetch from the
// replicas in their racks.
func TestKafkaTransactionFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	first := setting(t, seedVariable, rand.Uint64())
	for round := range setting(t, clusterRoundsVariable, 1) {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, first+round), func(t *testing.T) {
			r := newKafkaRound(t, first+round, "")
			for _, fault := range r.run(time.Duration(setting(t, secondsVariable, 10)) * time.Second) {
				t.Error(fault)
			}
		})
	}
}

// kafkaRound is a cluster of three brokers with Kafka clients.
type kafkaRound struct {
	*kafkaLoad
	fleet     *fleet
	libraries []kafkaLibrary
	groups    []string
	members   int           // how many were started
	lateness  time.Duration // how long a resumed broker has to act on a delayed EndTxn
}

func newKafkaRound(t *testing.T, seed uint64, binary string) *kafkaRound {
	f := newTieredFleet(t, seed, 3, binary)
	servers := []string{kafkaAddress(f.urls[0]), kafkaAddress(f.urls[1]), kafkaAddress(f.urls[2])}
	r := &kafkaRound{
		kafkaLoad: newKafkaLoad(f.world, servers...), fleet: f, lateness: 3 * time.Second,
		libraries: []kafkaLibrary{franz{servers, true}, franz{servers, false}},
	}
	f.faults = slices.Concat(f.faults, []fault{
		{"paused beyond the request timeout", 2, outlastPause}, {"cut off beyond the request timeout", 2, outlastCut},
	})
	if kafkaTools != "" {
		l := librdkafka{servers, []string{"classic", "classic", "consumer"}[seed%3]}
		r.libraries = append(r.libraries, l)
		f.faults = append(f.faults, fault{"EndTxn delayed", 1, func(*fleet, int) { r.delayEnd(l) }})
	}
	for _, l := range r.libraries {
		if slices.Contains(r.groups, l.group()) {
			continue
		}
		r.groups = append(r.groups, l.group())
		spec := client.TopicSpec{Name: l.group(), Partitions: partitions, Config: map[string]string{"segment.bytes": "65536"}}
		harness.CreateTopic(t, r.admin, spec)
	}
	for i, kind := range f.faults {
		f.faults[i].happen = func(f *fleet, broker int) {
			r.note("fault: %s, broker %s", kind.name, f.ids[broker])
			kind.happen(f, broker)
		}
	}
	return r
}

// outlastPause pauses a broker until its clients have repeated their requests elsewhere.
func outlastPause(f *fleet, broker int) {
	f.brokers[broker].Pause(f.t)
	<-time.After(requestTimeout + f.some(requestTimeout))
	f.brokers[broker].Resume(f.t)
}

// outlastCut does the same to a broker that its clients can reach, but its peers cannot.
func outlastCut(f *fleet, broker int) {
	f.heal()
	f.network.Isolate(raft.ServerID(f.ids[broker]), peertest.Fault{HoldCalls: true, HoldAnswers: true})
	<-time.After(requestTimeout + f.some(requestTimeout))
	f.heal()
}

// run injects faults for a duration, lets the clients finish, and returns what the checker finds.
func (r *kafkaRound) run(duration time.Duration) []string {
	f := r.fleet
	var streams, writers, members []*kafkaTask
	for _, l := range r.libraries {
		w := r.newWriter(l)
		writers = append(writers, r.start(&kafkaTask{name: w.id, work: w.write}))
		streams = append(streams, r.start(&kafkaTask{name: "idempotent " + l.String(), work: r.newWriter(l).stream}))
		members = append(members, r.startMember(l, 0))
	}
	last := r.libraries[len(r.libraries)-1]
	members = append(members, r.startMember(last, 1))
	if kafkaTools != "" { // chance alone does not delay an EndTxn in every round
		r.awaitCommits()
		r.delayEnd(last)
	}
	f.store.writeThroughOutage()
	sharers := r.startSharers()
	mortal := slices.Concat(writers, members, sharers.members)
	for end := time.Now().Add(duration); time.Now().Before(end); f.wait(time.Second) {
		r.awaitCommits()
		if f.fail(); f.rng.IntN(2) == 0 {
			f.done["clients killed"]++
			k := mortal[f.rng.IntN(len(mortal))]
			r.note("fault: %s is killed", k.name)
			k.kill()
			r.start(k)
		}
	}
	f.heal()
	f.store.endFaults()
	r.stopping.Store(true)
	for _, k := range slices.Concat(streams, writers) {
		f.until(k.name+" succeeds after the faults", k.done)
	}
	return append(r.check(members), sharers.check(r.readCommitted(In, Other))...)
}

func (r *kafkaRound) startMember(l kafkaLibrary, number int) *kafkaTask {
	id := fmt.Sprintf("copier-%v-%d", l, number)
	rack := []string{rackAt(0), rackAt(1), rackAt(2), ""}[r.members%4]
	r.members++
	return r.start(&kafkaTask{name: id, work: func(ctx context.Context) error { return l.copy(ctx, id, rack) }})
}

// awaitCommits lets the next fault meet running transactions.
func (r *kafkaRound) awaitCommits() {
	before := r.log.outcomes()[toldCommitted]
	r.fleet.until("producers commit", func() bool { return r.log.outcomes()[toldCommitted] > before+10 })
}

// check lets the groups catch up and stops their members. The writers must have ended.
func (r *kafkaRound) check(members []*kafkaTask) []string {
	f := r.fleet
	f.until("the writers' transactions have ended", func() bool { return settled(r.t, r.admin, "writer") })
	f.store.awaitUploads() // so that aborted records must stay invisible in the store too
	sources := r.readCommitted(In, Other)
	for _, group := range r.groups {
		f.until(group+" has caught up", func() bool { return r.hasCopied(group, sources) })
	}
	for _, k := range members {
		k.kill()
		f.until(k.name+" is fenced", func() bool { return r.fence(r.deadline(), k.name) == nil })
	}
	same, other := rackBytes(r.t, f.brokers[:3]...)
	r.t.Logf("since the last restarts, %.0f fetched bytes stayed in their rack and %.0f left it", same, other)
	if same+other == 0 {
		r.t.Error("no consumer has named its rack: the test omits follower fetching")
	}
	f.store.check()
	var copies []State
	for _, group := range r.groups {
		copies = append(copies, r.readCommitted(group))
	}
	sent, acknowledged := r.log.Size()
	r.t.Logf("%v; %v; transactions: %v; %d records sent, %d acknowledged", r.libraries, f.done, r.log.outcomes(), sent, acknowledged)
	return r.log.faults(sources, copies...)
}

// delayEnd pauses a coordinator just before a commit. The producer repeats the commit at the next coordinator, and
// writes another transaction. The paused broker then resumes with the first EndTxn, and the producer aborts.
func (r *kafkaRound) delayEnd(l kafkaLibrary) {
	f, w, ctx := r.fleet, r.newWriter(l), r.deadline()
	var paused *harness.Broker
	p, err := l.open(ctx, w.id, time.Minute)
	if err == nil {
		defer p.close()
		err = w.transact(p, func() bool {
			if id, err := r.coordinator(ctx, w.id); err == nil {
				r.note("fault: broker %d is paused before the commit of %s", id, w.id)
				paused = f.brokers[slices.Index(f.ids, fmt.Sprint(id))]
				paused.Pause(r.t)
			}
			return true
		})
	}
	if err == nil && paused != nil {
		err = w.transact(p, func() bool {
			f.done["EndTxn arrived late"]++
			paused.Resume(r.t)
			<-time.After(r.lateness)
			return false
		})
	}
	if paused != nil {
		paused.Resume(r.t)
	}
	r.note("%s after the delayed EndTxn: %v", w.id, err)
	f.until(w.id+" is fenced", func() bool { return r.fence(r.deadline(), w.id) == nil })
}

// endsAnyTransaction lets an EndTxn apply to a later transaction of the same epoch.
var endsAnyTransaction = harness.Change{
	File: "core/consume/txn/kafka.go",
	Old:  "other := r.CheckSerial && s.Status == Ongoing && r.Serial != s.Serial", New: "other := false",
}

// TestLateEndIsCaught shows that a round of make kafka-faults fails if a delayed EndTxn commits the next transaction.
func TestLateEndIsCaught(t *testing.T) {
	if kafkaTools == "" {
		t.Skip("needs librdkafka: run make ci-kafka-faults")
	}
	t.Parallel()
	binary, caught := harness.Variant(t, endsAnyTransaction), false
	// A slow broker can act on the request after the abort, so each attempt waits longer.
	for lateness := 3 * time.Second; !caught && !t.Failed(); lateness *= 2 {
		if lateness > time.Minute {
			t.Fatal("no round has found an aborted record")
		}
		t.Run(lateness.String(), func(t *testing.T) {
			r := newKafkaRound(t, 0, binary)
			r.lateness = lateness
			faults := strings.Join(r.run(0), "\n")
			t.Log(faults)
			caught = strings.Contains(faults, "aborted but visible")
		})
	}
}

// repeatsMarkers has the previous commit marker arrive again after a transaction's first write, with a serial.
func repeatsMarkers(serial string) harness.Change {
	return harness.Change{
		File: "core/broker/internal/coordination/txnparticipants.go",
		Old:  "	return p.Append(ctx, a)\n",
		New: `	done, err = p.Append(ctx, a)
	if a.Serial > 0 {
		late := record.Numbered{Transaction: record.Batch(a.Data).Transaction(), Serial: ` + serial + `}
		_, _ = p.Append(ctx, partition.Append{Data: record.Marker{Of: late, Commit: true, KeepsEpoch: true}.Batch(1)})
	}
	return done, err
`,
	}
}

// TestLateMarkerIsCaught shows that a late marker is harmless, and that the checker notices one that is taken for the
// next transaction's.
func TestLateMarkerIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	for binary, sound := range map[string]bool{
		harness.Variant(t, repeatsMarkers("a.Serial - 1")): true, harness.Variant(t, repeatsMarkers("a.Serial")): false,
	} {
		b := harness.Start(t, harness.Options{Binary: binary})
		x := newKafkaLoad(newWorldOn(t, 1, b), b.Kafka)
		w := x.newWriter(franz{x.servers, true})
		p, err := w.library.open(x.deadline(), w.id, patience)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.close)
		// One record each: the broken broker accepts no further write in a transaction that its marker has ended.
		for i, outcome := range []string{toldCommitted, toldAborted} {
			values := []Value{{Fate: 'k', Number: i}}
			x.log.Try(values)
			x.log.end(transaction{w.id, values, outcome})
			err := p.begin()
			if err == nil {
				_, err = p.send(values)
			}
			if err == nil {
				err = p.end(outcome == toldCommitted)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if faults := x.log.faults(x.readCommitted(In, Other)); (faults == nil) != sound {
			t.Errorf("sound: %t, faults: %q", sound, faults)
		}
	}
}
