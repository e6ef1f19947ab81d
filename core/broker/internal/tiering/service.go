// Package tiering schedules the work of tiered storage for the replicas of one broker.
package tiering

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/tier"
)

const (
	// parallelism bounds the rounds that run at once. Each buffers about 20 MiB during an upload.
	parallelism = 4
	// retryAfter is the least time between a failed round and the next one.
	retryAfter = time.Second
)

// Service runs a task for each tiered replica, and collects the objects of deleted topics.
type Service struct {
	*Ownership
	Catalog *catalog.Catalog
	Leads   func() bool // the metadata

	due     chan struct{} // has an element after Notify
	slots   chan struct{}
	running sync.WaitGroup
}

// New completes s, whose exported fields must be set.
func New(s *Service) *Service {
	s.due, s.slots = make(chan struct{}, 1), make(chan struct{}, parallelism)
	s.checked = make(chan struct{})
	return s
}

// Notify has all replicas looked at once more. It does not wait.
func (s *Service) Notify() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

// job is work that runs in its own goroutine, and at most once at a time.
type job struct {
	run      func(context.Context, tier.Cluster) (more bool, _ error)
	requests atomic.Int64 // since its goroutine last looked; 0 while it has none
	stop     context.CancelFunc
	ctx      context.Context
}

// Run works until ctx ends.
func (s *Service) Run(ctx context.Context) {
	defer s.Store.Wait()
	defer s.running.Wait()
	s.running.Go(func() { s.Ownership.Run(ctx) })
	topics := newJob(ctx, s.topicCollector())
	defer topics.stop()
	tasks := map[*partition.Partition]*job{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.due:
		}
		if s.Image().ClusterID() == "" {
			continue
		}
		tasks = s.currentTasks(ctx, tasks)
		auditEvery := s.Delay / 2 * time.Duration(1+len(tasks)) // about one listing per maintenance interval
		for _, j := range tasks {
			s.start(j, auditEvery)
		}
		if s.Store.Objects != nil && s.Leads() {
			s.start(topics, auditEvery)
		}
	}
}

func newJob(ctx context.Context, run func(context.Context, tier.Cluster) (bool, error)) *job {
	j := &job{run: run}
	j.ctx, j.stop = context.WithCancel(ctx)
	return j
}

// currentTasks returns a job for each tiered replica, and stops those of the replicas that are gone.
func (s *Service) currentTasks(ctx context.Context, old map[*partition.Partition]*job) map[*partition.Partition]*job {
	tasks := make(map[*partition.Partition]*job, len(old))
	for topic := range s.Catalog.States {
		for _, p := range topic.Replicas {
			if j := old[p]; j != nil {
				tasks[p] = j
			} else if archive, ok := partition.ArchiveOf(p); ok {
				tasks[p] = newJob(ctx, tier.NewTask(archive.Remote(), archive).Round)
			}
		}
	}
	for p, j := range old {
		if tasks[p] == nil {
			j.stop()
		}
	}
	return tasks
}

// start runs a job, or has it run again if it is running. Jobs take turns, so one backlog delays no other partition long.
func (s *Service) start(j *job, auditEvery time.Duration) {
	if j.requests.Add(1) > 1 {
		return
	}
	s.running.Go(func() {
		for more, served := true, int64(0); more || j.requests.Add(-served) > 0; {
			select {
			case s.slots <- struct{}{}:
			case <-j.ctx.Done():
				return
			}
			var err error
			served = j.requests.Load()
			cluster := s.cluster(s.Image()) // a take-over changes it
			cluster.AuditEvery = auditEvery
			more, err = j.run(j.ctx, cluster)
			if <-s.slots; err != nil && !more {
				select {
				case <-time.After(retryAfter):
				case <-j.ctx.Done():
				}
			}
		}
	})
}

// topicCollector returns the job of the metadata leader. It asks the store only after a deletion or an adoption.
func (s *Service) topicCollector() func(context.Context, tier.Cluster) (bool, error) {
	c := tier.TopicCollector{Store: s.Store}
	var seen *metadata.Image
	var ranAt time.Time
	var adopted int
	return func(ctx context.Context, cluster tier.Cluster) (bool, error) {
		image := s.Image()
		if time.Since(ranAt) < s.Delay/4 {
			return false, nil
		}
		if ranAt = time.Now(); seen != nil && !c.Pending() && !deletedSince(seen, image) && adopted == len(cluster.Adopted) {
			seen = image
			return false, nil
		}
		deleted := catalog.DeletedIn(image)
		err := c.Run(ctx, cluster, func(directory string, id uint64) bool {
			return deleted(id) || directory != cluster.Name && !isTiered(image.TopicByID(metadata.TopicID(id)))
		})
		if err == nil {
			seen, adopted = image, len(cluster.Adopted)
		} else if ctx.Err() == nil {
			s.Logger.Warn("cannot delete the tiered records of deleted topics; retrying", "error", err)
		}
		return false, err
	}
}

// isTiered reports whether a topic, which may be nil, can have remote records.
func isTiered(t *metadata.Topic) bool {
	if t == nil {
		return false
	}
	config, err := metadata.ParseExtendedConfig(t.Config)
	return err != nil || config.Tiering.Enabled
}

func deletedSince(old, image *metadata.Image) bool {
	for _, t := range old.Topics() {
		if image.TopicByID(t.ID) == nil {
			return true
		}
	}
	return image.Missed(old)
}
