package controller

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer"
)

var faultsSeed = flag.Uint64("faults-seed", 0, "seed of the faults of TestCommandsSurviveFaults; 0 for a new one")

// outcomes are what proposers of topics were told, by name.
type outcomes struct {
	sync.Map              // true: it is there; false: it had no effect; missing: nobody knows
	there    atomic.Int64 // of the first kind
	waiting  sync.Map     // by writer, the context.CancelFunc of its latest proposal
}

// interrupt ends the proposals under way. One whose broker is cut off after the leader's answer would wait until it is healed.
func (o *outcomes) interrupt() {
	for _, cancel := range o.waiting.Range {
		cancel.(context.CancelFunc)()
	}
}

// propose creates topics at random brokers until stop is closed. Each name is proposed once.
func (o *outcomes) propose(bs *brokers, random *rand.Rand, writer int, stop <-chan struct{}) {
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		default:
		}
		f := bs.broker(raft.ServerID(fmt.Sprint(random.IntN(4) + 1)))
		if f == nil {
			continue
		}
		name := fmt.Sprintf("w%d-%d", writer, n)
		ctx, cancel := context.WithCancel(bs.t.Context())
		o.waiting.Store(writer, cancel)
		_, err := f.Propose(ctx, metadata.CreateTopic{Name: name})
		cancel()
		switch {
		case err == nil:
			if f.Image().Topic(name) == nil {
				bs.t.Errorf("%s was created, and its broker does not show it", name)
			}
			o.Store(name, true)
			o.there.Add(1)
		case errcode.Is(err, errcode.NotLeaderOrFollower), errcode.Is(err, errcode.ShuttingDown):
			o.Store(name, false)
		case !errcode.Is(err, errcode.RequestTimedOut):
			bs.t.Errorf("%s: %v", name, err)
		}
	}
}

// TestCommandsSurviveFaults: while brokers are cut off, end and come back, and calls between them are lost, commands have
// the outcome that was answered, once.
func TestCommandsSurviveFaults(t *testing.T) {
	seed := *faultsSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	t.Logf("-faults-seed=%d", seed)
	bs := newBrokers(t, 4)
	bs.patience = 300 * time.Millisecond
	for _, f := range bs.running {
		f.patience = bs.patience
	}
	bs.lose(rand.New(rand.NewPCG(seed, 0)))
	var told outcomes
	var writers sync.WaitGroup
	stop := make(chan struct{})
	for w := range 4 {
		writers.Go(func() { told.propose(bs, rand.New(rand.NewPCG(seed, uint64(w+1))), w, stop) })
	}
	progress := func() {
		target := told.there.Load() + 10
		replicatest.Await(t, "more topics", func() bool { return told.there.Load() >= target })
	}
	random := rand.New(rand.NewPCG(seed, 9))
	for range 4 {
		id := bs.leader().options.ID
		if random.IntN(3) == 0 {
			id = raft.ServerID(fmt.Sprint(random.IntN(4) + 1))
		}
		if random.IntN(2) == 0 {
			bs.stop(id)
			progress()
			bs.start(id)
		} else {
			bs.cut(id)
			told.interrupt()
			progress()
			bs.heal(id)
		}
		progress()
	}
	close(stop)
	writers.Wait()
	bs.lose(nil)
	bs.check(&told)
}

// check compares all brokers with what was told, and with each other.
func (bs *brokers) check(told *outcomes) {
	bs.t.Helper()
	var first []byte
	for id, f := range bs.running {
		f.patience = leaderPatience
		if err := f.Refresh(bs.t.Context()); err != nil {
			bs.t.Fatal(err)
		}
		image := f.Image()
		for name, there := range told.Range {
			if (image.Topic(name.(string)) != nil) != there.(bool) {
				bs.t.Errorf("broker %s: topic %s is there: %v, and was answered with %v", id, name, !there.(bool), there)
			}
		}
		if first == nil {
			first = encode(bs.t, image)
		}
		if !bytes.Equal(encode(bs.t, image), first) {
			bs.t.Errorf("broker %s has another image than the others", id)
		}
	}
	bs.t.Logf("%d topics were created", told.there.Load())
}

// lose has a tenth of the calls between brokers lost, and as many answers; nil: none.
func (bs *brokers) lose(random *rand.Rand) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.lost = func() (call, answer error) { return nil, nil }
	if random == nil {
		return
	}
	bs.lost = func() (call, answer error) {
		switch random.IntN(10) {
		case 0:
			return peer.ErrUnreachable, nil
		case 1:
			return nil, peer.ErrUncertain
		}
		return nil, nil
	}
}

// cut takes a broker's connections away, and heal gives them back.
func (bs *brokers) cut(id raft.ServerID) {
	bs.network.Cut(id)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.away = id
}

func (bs *brokers) heal(id raft.ServerID) {
	bs.network.Heal(id)
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.away = ""
}
