package produce

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/storage/partition"
)

func TestWorkersForRoutesAreBounded(t *testing.T) {
	const senders, further = 40, request.AppendParallelism - 1
	withPosition := sender{Append: partition.Append{Positions: []partition.Position{partition.OffsetPosition("origin", 1)}}}
	for name, c := range map[string]struct {
		from    sender
		letters []delivery
		want    int32
	}{
		"with a position":    {withPosition, nil, senders + MaxRouteWorkers/further*further},
		"without a position": {sender{}, nil, senders},
		"with dead letters":  {withPosition, make([]delivery, 1), senders},
	} {
		synctest.Test(t, func(t *testing.T) {
			in := Inbound{Destinations: Destinations{Workers: semaphore.NewWeighted(MaxRouteWorkers)}}
			var writing, written atomic.Int32
			release := make(chan struct{})
			for range senders {
				deliveries := make([]delivery, 64)
				deliveries[63].letters = c.letters
				go in.writeAll(c.from, deliveries, func(int) error {
					writing.Add(1)
					<-release
					return nil
				}, func(int, error) { written.Add(1) })
			}
			synctest.Wait()
			if writing.Load() != c.want {
				t.Errorf("%s: %d writes at the same time, want %d", name, writing.Load(), c.want)
			}
			close(release)
			synctest.Wait()
			if written.Load() != senders*64 || !in.Workers.TryAcquire(MaxRouteWorkers) {
				t.Errorf("%s: %d writes have ended, or workers were not returned", name, written.Load())
			}
		})
	}
}
