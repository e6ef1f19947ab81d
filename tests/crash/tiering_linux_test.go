package crash

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// tierArgs make brokers give up on a request soon, and read from the store instead of their cache.
var tierArgs = []string{"--tier-timeout", "2s", "--tier-cache", "16MiB"}

// tierStore is the tier store of a fleet, with its faults and checks. It is SeaweedFS if that is installed.
type tierStore struct {
	*harness.Store
	fleet    *fleet
	topics   map[string]bool // the tiered ones
	byAge    []string        // the tiered topics whose local logs become empty
	repairAt time.Time       // zero without an outage

	stopReading func()
	excerpts    []excerpt // belong to the reader until stopReading returns
}

// excerpt is the response to a fetch at a random offset during the faults.
type excerpt struct {
	place      Place
	from, next int64
	records    []Entry
}

// newTieredFleet is newFleet with a tier store and its outages. In and Plain are tiered, and the seed decides on the others.
func newTieredFleet(t *testing.T, seed uint64, size int, binary string) *fleet {
	t.Helper()
	s := &tierStore{Store: harness.NewStore(t), topics: map[string]bool{}}
	f := startFleet(t, seed, size, binary, s)
	s.fleet = f
	const byAge, bySize, local = 0, 1, 2
	kinds := []int{byAge, f.rng.IntN(2), f.rng.IntN(3), f.rng.IntN(3)}
	for i, name := range []string{In, Plain, Other, Derived} {
		config := map[string]*string{"remote.storage.enable": new("true")}
		switch kinds[i] {
		case byAge:
			config["local.retention.ms"], s.byAge = new("500"), append(s.byAge, name)
		case bySize:
			config["local.retention.bytes"] = new("65536")
		case local:
			continue
		}
		s.topics[name] = true
		f.until(name+" is tiered", func() bool {
			_, err := f.impatient().AlterTopic(f.deadline(), name, client.TopicChange{Config: config})
			return f.tried(err)
		})
	}
	t.Logf("the tier store is %s; tiered: %v, by age: %v", s.Location, slices.Sorted(maps.Keys(s.topics)), s.byAge)
	outages := s.Outages()
	for _, o := range outages {
		f.faults = append(slices.Clip(f.faults), fault{"store " + o.Name, max(1, 4/len(outages)), func(*fleet, int) {
			s.repair()
			o.Begin()
			s.repairAt = time.Now().Add(f.some(8 * time.Second)) // other faults happen meanwhile
		}})
	}
	s.startReading(seed)
	return f
}

func (s *tierStore) repair() {
	s.Repair()
	s.repairAt = time.Time{}
}

func (s *tierStore) repairIfDue() {
	if !s.repairAt.IsZero() && time.Now().After(s.repairAt) {
		s.repair()
	}
}

// await waits until each partition of a topic has a state that ok accepts, and returns those states.
func (s *tierStore) await(topic, what string, ok func(api.PartitionState) bool) (states []api.PartitionState) {
	f, c := s.fleet, s.fleet.impatient()
	f.t.Helper()
	reached := false
	defer func() {
		if !reached {
			f.t.Logf("the partitions of %s: %+v", topic, states)
		}
	}()
	f.until(topic+" "+what, func() bool {
		described, err := c.Topic(f.t.Context(), topic)
		if err != nil {
			return false
		}
		states = described.State
		return !slices.ContainsFunc(states, func(p api.PartitionState) bool { return !ok(p) })
	})
	reached = true
	return states
}

// writeThroughOutage checks that producers, which must be running, continue while uploads fail, and that the new records
// stay on the brokers' disks.
func (s *tierStore) writeThroughOutage() {
	s.await(In, "has remote records", func(p api.PartitionState) bool { return p.Tier.LocalStartOffset > 0 })
	s.Break()
	failing := s.await(In, "reports the outage", func(p api.PartitionState) bool { return p.Tier.Error != "" && p.Tier.UploadLagBytes > 0 })
	later := s.await(In, "grows during the outage", func(p api.PartitionState) bool {
		before := failing[p.Partition]
		return p.HighWatermark > before.HighWatermark && p.Tier.UploadLagBytes > before.Tier.UploadLagBytes
	})
	for i, p := range later {
		if p.Tier.LocalStartOffset > failing[i].HighWatermark {
			s.fleet.t.Errorf("records left the disk during an outage: first %+v, then %+v", failing[i], p)
		}
	}
	s.repair()
}

// startReading fetches from random offsets of the tiered topics until endFaults. A fetch may fail if it can be retried.
func (s *tierStore) startReading(seed uint64) {
	f, c := s.fleet, s.fleet.impatient()
	ctx, cancel := context.WithCancel(f.t.Context())
	rng, topics, ends := rand.New(rand.NewPCG(seed, 99)), slices.Sorted(maps.Keys(s.topics)), map[Place]int64{}
	var reading sync.WaitGroup
	reading.Go(func() {
		for ; ctx.Err() == nil; <-time.After(50 * time.Millisecond) {
			place := Place{topics[rng.IntN(len(topics))], rng.Int32N(partitions)}
			from := rng.Int64N(ends[place] + 1)
			res, err := c.FetchPartition(ctx, client.PartitionFetch{
				Topic: place.Topic, Partition: place.Partition, Offset: fmt.Sprint(from), MaxBytes: 16 << 10,
			})
			if refusal, ok := errors.AsType[*client.Error](err); ok && !refusal.Retriable {
				f.t.Errorf("read %v from %d during the faults: %v", place, from, err)
				return
			}
			if err != nil {
				continue
			}
			var l Log
			l.add(f.t, res.Partitions[0].Batches)
			next := res.Partitions[0].NextOffset
			s.excerpts = append(s.excerpts, excerpt{place, from, next, between(l.Records, from, next)})
			ends[place] = max(ends[place], res.Partitions[0].HighWatermark)
			res.Release()
		}
	})
	s.stopReading = func() {
		cancel()
		reading.Wait()
	}
	f.t.Cleanup(s.stopReading)
}

// between returns the records with offsets in [from, to).
func between(records []Entry, from, to int64) []Entry {
	index := func(offset int64) int {
		return sort.Search(len(records), func(i int) bool { return records[i].Offset >= offset })
	}
	return records[index(from):index(max(from, to))]
}

func (s *tierStore) endFaults() {
	s.repair()
	s.stopReading()
}

// awaitUploads waits until all sealed segments are uploaded, and the topics with a local retention time have dropped
// records from their disks. Readers of those topics then need the store.
func (s *tierStore) awaitUploads() {
	for name := range s.topics {
		s.await(name, "has uploaded its sealed segments", func(p api.PartitionState) bool {
			dropped := p.Tier.LocalStartOffset > 0 || p.HighWatermark == 0 || !slices.Contains(s.byAge, name)
			return p.Tier.Enabled && p.Tier.UploadLagBytes == 0 && dropped
		})
	}
}

// check looks for orphans, and compares the fetches during the faults with the final records. Nothing may be writing.
func (s *tierStore) check() {
	f := s.fleet
	s.awaitUploads()
	// The restart empties the caches, and has the new leaders sweep at short intervals.
	f.killAll(0)
	f.awaitSound()
	var orphans []string
	defer func() {
		if len(orphans) > 0 {
			f.t.Logf("orphans: %q", orphans)
		}
	}()
	f.until("the store has no orphans", func() bool {
		orphans = s.Orphans()
		return len(orphans) == 0
	})
	c, final := f.client(), State{}
	var remote, all int64
	for name := range s.topics {
		for _, p := range s.await(name, "has no error", func(p api.PartitionState) bool { return p.Tier.Error == "" }) {
			remote, all = remote+p.Tier.LocalStartOffset, all+p.HighWatermark
			final[Place{name, p.Partition}] = f.read(c, Place{name, p.Partition}, 0)
		}
	}
	for _, e := range s.excerpts {
		if want := between(final[e.place].Records, e.from, e.next); !slices.Equal(e.records, want) {
			f.t.Errorf("offsets %d to %d of %v were %v during the faults, and are %v", e.from, e.next-1, e.place, e.records, want)
			break
		}
	}
	f.t.Logf("%d of %d offsets are only in the store, in %d objects; %d fetches succeeded during the faults",
		remote, all, len(s.Objects()), len(s.excerpts))
	if remote == 0 || len(s.excerpts) == 0 {
		f.t.Error("nothing was read from the store: the test tests nothing")
	}
}
