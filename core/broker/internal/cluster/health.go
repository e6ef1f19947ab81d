package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// addHealth adds the condition of this broker's disk, metadata and certificates.
func (svc *Service) addHealth(info *api.Broker) {
	held := svc.Fresh.Lease
	info.Fenced, info.CatchingUp = held.Check() != nil, max(int(svc.catchUp.behind.Load()), svc.awaitingLog())
	info.MetadataVersion, info.MetadataLagMS = svc.Meta.Image().Version(), held.Age().Milliseconds()
	info.Copied, info.OverdueErasures = svc.Original() != nil, svc.Deadlines.Overdue()
	info.LaggingReaders, info.SplitTopics = svc.Readers.Lagging(), svc.splitTopics()
	if err := svc.TierProblem(); err != nil {
		info.TierError = err.Error()
	}
	switch problem := svc.Directory.DiskProblem(svc.ID); problem {
	case api.DiskFull, api.DiskFailing, api.DiskStalled:
		info.DiskProblem = problem
	}
	if svc.Space.Need(disk.ChangeRoom) != nil && info.DiskProblem == "" { // recycled files give way
		info.DiskProblem = api.DiskFull
	}
	if free, err := svc.Member.FS.FreeBytes(svc.Member.Dir.Root()); err == nil {
		info.DiskFreeBytes = new(int64(min(free, math.MaxInt64)))
	}
	if certificates := svc.Member.Options.Certificates; certificates != nil {
		info.Certificates = certificates()
	}
}

// splitTopics returns api.Broker.SplitTopics. Only earlier releases have added such partitions. A linked topic follows its source.
func (svc *Service) splitTopics() (names []string) {
	for t := range svc.Catalog.States {
		if len(t.Meta.Growth) == 0 || !t.Meta.Compacted() || t.Meta.Link != nil || catalog.KeptIn(t.Name) != "" {
			continue
		}
		last := t.Meta.Growth[len(t.Meta.Growth)-1]
		for number, p := range t.Replicas {
			if b := p.Bounds(); p.Leads() && b.LogStart < min(b.HighWatermark, last.Boundary(number)) {
				names = append(names, t.Name)
				break
			}
		}
	}
	slices.Sort(names)
	return names
}

// unreachableCause describes the failure of a request for the status of another broker.
func unreachableCause(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprintf("no response within %v", statusTimeout)
	}
	text := errcode.From(err).Detail
	if _, cause, ok := strings.Cut(text, peer.ErrUnreachable.Error()+": "); ok {
		return cause
	}
	return text
}

// awaitingLog counts the local replicas that majorities depend on and that cannot vote yet. Leaders report them too, but
// a partition may have no leader.
func (svc *Service) awaitingLog() (n int) {
	for t := range svc.Catalog.States {
		for number, p := range t.Replicas {
			at := &t.Places[number]
			if at.Others != nil && slices.Contains(at.Assignment.Replicas, string(svc.ID)) && partition.AwaitsLog(p) {
				n++
			}
		}
	}
	return n
}

// underReplicated returns the sorted names of the topics with too few copies. Leaders report most of them. A partition
// with a replica on an unreachable broker counts too, because it may have no leader.
func underReplicated(image *metadata.Image, brokers []api.Broker) (names []string) {
	var unreachable []string
	for _, b := range brokers {
		names = append(names, b.UnderReplicatedTopics...)
		if b.State == api.BrokerUnreachable {
			unreachable = append(unreachable, b.ID)
		}
	}
	gone := func(id string) bool { return slices.Contains(unreachable, id) }
	for _, t := range image.Topics() {
		for p := int32(0); p < t.Partitions && len(unreachable) > 0; p++ {
			if slices.ContainsFunc(image.Assignment(t, p).Replicas, gone) {
				names = append(names, t.Name)
				break
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Replicas returns where the partitions of a topic are, and which replicas their leaders consider in sync.
func (l *Locator) Replicas(ctx context.Context, t *catalog.TopicState) []api.PartitionReplicas {
	all, epochs := make([]api.PartitionReplicas, len(t.Places)), make([]int32, len(t.Places))
	brokers := []string{string(l.Cluster.ID)}
	for i := range all {
		a := t.Places[i].Assignment
		all[i] = api.PartitionReplicas{Partition: int32(i), Replicas: slices.Clone(a.Replicas), InSync: []string{}}
		if len(a.Replicas) == 0 {
			all[i].Replicas = []string{string(l.Cluster.ID)}
		}
		for _, id := range a.Target {
			if !slices.Contains(a.Replicas, id) {
				all[i].Replicas = append(all[i].Replicas, id)
			}
		}
		brokers, epochs[i] = append(brokers, all[i].Replicas...), -1
	}
	slices.Sort(brokers)
	var mu sync.Mutex // guards all and epochs
	var asked sync.WaitGroup
	for _, id := range slices.Compact(brokers) {
		asked.Go(func() {
			report := l.ask(ctx, raft.ServerID(id), leaderQuery{Topics: []metadata.TopicID{t.ID}})
			mu.Lock()
			defer mu.Unlock()
			for _, led := range report.Leads {
				// A deposed leader may not have noticed yet.
				if n := int(led.Partition); n >= 0 && n < len(all) && led.Epoch > epochs[n] {
					epochs[n] = led.Epoch
					all[n].InSync = slices.DeleteFunc(slices.Clone(all[n].Replicas), func(replica string) bool {
						return replica != id && !slices.Contains(led.InSync, replica)
					})
				}
			}
		})
	}
	asked.Wait()
	return all
}
