package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/cluster/reassign"
)

const (
	// healEvery is how often brokers ask each other about their disks, and how long they wait for the response.
	healEvery = time.Second
	// fencedPatience is how long a broker may lack its lease, as after each start, before it resigns.
	fencedPatience = 3 * time.Second
	// fenced takes the place of a disk problem for a broker without a lease.
	fenced = "fenced"
)

// Healer reacts to failed disks and brokers. It moves leadership off this broker while its disk cannot be written or it
// is in maintenance mode, and tells the balancer and the metadata group which brokers to avoid or replace.
type Healer struct {
	Succession *Succession
	Disk       *disk.Health
	Outages    reassign.Outages
	// OnBroken is called while some broker's disk is failing or stalled.
	OnBroken func()
	// OnLost is called when Conditions names a further lost broker.
	OnLost func()
	// Fenced reports that this broker has no metadata lease. It then resigns as if it could not write.
	Fenced func() bool
	Logger *slog.Logger

	fencedFor time.Duration // of checkOwnDisk alone
	finding   sync.Mutex    // held by findLost; covers Outages
	lost      atomic.Pointer[[]string]
}

// Conditions are the current problems of the cluster's brokers.
func (h *Healer) Conditions() placement.Conditions {
	brokers := h.Succession.Member.Directory
	c := placement.Conditions{Unreachable: brokers.UnreachableNow(), Impaired: brokers.Impaired()}
	if lost := h.lost.Load(); lost != nil {
		c.Lost = slices.DeleteFunc(slices.Clone(*lost), func(id string) bool { return brokers.Available(raft.ServerID(id)) })
	}
	return c
}

// Run works until ctx ends. It is idle until the cluster has a second broker.
func (h *Healer) Run(ctx context.Context) {
	ms := h.Succession.Member
	if ms.Node == nil {
		return
	}
	ms.Node.Handle(remote.ServiceDisk, func(context.Context, raft.ServerID, []byte) ([]byte, error) {
		return []byte(ms.Directory.DiskProblem(ms.ID)), nil
	})
	for image := ms.Meta.Image(); len(image.Brokers()) < 2; {
		var err error
		if image, _, err = ms.Meta.WaitChange(ctx, image); err != nil {
			return
		}
	}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { h.Disk.Run(ctx) })
	tasks.Go(func() { every(ctx, healEvery, h.resign) }) // apart from the rest: a stalled disk can block it
	tasks.Go(func() { h.watchJoins(ctx) })
	every(ctx, healEvery, func(ctx context.Context) {
		h.checkOwnDisk()
		h.askDisks(ctx)
		h.findLost(ctx, healEvery) // not the clock's time, which also passes while this process is frozen
	})
}

// watchJoins looks for lost brokers as soon as a broker joins, because it may have the address of one that is down.
func (h *Healer) watchJoins(ctx context.Context) {
	meta := h.Succession.Member.Meta
	for image := meta.Image(); ; {
		next, _, err := meta.WaitChange(ctx, image)
		if err != nil {
			return
		}
		if len(next.Brokers()) > len(image.Brokers()) {
			h.findLost(ctx, 0)
		}
		image = next
	}
}

// every calls do now and then at an interval, until ctx ends.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		do(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// checkOwnDisk publishes the condition of this broker's disk. A replica that met an I/O error stays stopped until the
// broker restarts, so the disk counts as failing for as long.
func (h *Healer) checkOwnDisk() {
	ms, problem := h.Succession.Member, h.Disk.Problem()
	for t := range h.Succession.Catalog.States {
		for _, p := range t.Replicas {
			if disk.IsFailure(p.Failure()) {
				problem = api.DiskFailing
			}
		}
	}
	if h.fencedFor += healEvery; !h.Fenced() {
		h.fencedFor = 0
	}
	if problem == "" && h.fencedFor > fencedPatience {
		problem = fenced
	}
	switch before := ms.Directory.DiskProblem(ms.ID); {
	case problem == before, problem == fenced, problem == "" && before == fenced: // the lease logs its own changes
	case problem == "":
		h.Logger.Info("the disk accepts writes again")
	default:
		h.Logger.Error("the disk cannot be written; transferring leadership to other brokers", "disk", problem)
	}
	ms.Directory.NoteDisk(ms.ID, problem)
}

// askDisks learns the condition of the other brokers' disks. Brokers of older releases count as healthy.
func (h *Healer) askDisks(ctx context.Context) {
	ms := h.Succession.Member
	ctx, cancel := context.WithTimeout(ctx, healEvery)
	defer cancel()
	var asked sync.WaitGroup
	for _, id := range ms.Directory.Others() {
		asked.Go(func() {
			if problem, err := ms.Node.Call(ctx, id, remote.ServiceDisk); err == nil || ctx.Err() == nil {
				ms.Directory.NoteDisk(id, string(problem))
			}
		})
	}
	asked.Wait()
}

func (h *Healer) isBroken(id raft.ServerID) bool {
	problem := h.Succession.Member.Directory.DiskProblem(id)
	return problem == api.DiskFailing || problem == api.DiskStalled
}

// Reaches is Succession.Reaches, except that a broker with a broken disk counts as gone: it may be unable to transfer
// its leaderships.
func (h *Healer) Reaches(ctx context.Context, id raft.ServerID) (reachable, certain bool) {
	if h.isBroken(id) {
		return false, true
	}
	return h.Succession.Reaches(ctx, id)
}

// findLost advances the outages. A broker is down if no broker reaches it, or if its disk is broken. A full disk does
// not count: moving its data could fill the other disks too.
func (h *Healer) findLost(ctx context.Context, elapsed time.Duration) {
	h.finding.Lock()
	defer h.finding.Unlock()
	ms := h.Succession.Member
	image := ms.Meta.Image()
	var down []string
	for _, b := range image.Brokers() {
		id := raft.ServerID(b.ID)
		reachable, _ := h.Reaches(ctx, id)
		if !reachable {
			down = append(down, b.ID)
		}
		if h.isBroken(id) {
			h.OnBroken()
		}
	}
	if leader := ms.Meta.Leader(); leader == "" || !ms.Directory.Reachable(leader) {
		elapsed = 0
	}
	lost := h.Outages.Observe(image, down, elapsed)
	before := h.lost.Swap(&lost)
	for _, id := range lost {
		if before == nil || !slices.Contains(*before, id) {
			h.Logger.Warn("a broker is lost; its replicas and metadata vote move to other brokers where possible", "broker", id)
			h.OnLost()
		}
	}
	ms.Meta.SetConditions(h.Conditions())
}

// resign transfers every leadership of a broker that cannot write or is in maintenance mode. Such a broker still stands for
// election, last, because it may be the only one that can win. It then resigns again.
func (h *Healer) resign(ctx context.Context) {
	ms := h.Succession.Member
	if ms.Directory.DiskProblem(ms.ID) != "" || h.Succession.InMaintenance(ms.ID) {
		h.Succession.resign(ctx, h.Logger)
	}
}
