package produce

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

// reportWait bounds the wait for another broker's reports.
const reportWait = time.Second

// RemoteReports asks the other brokers that may lead partitions of a derivation's source for their reports. It omits
// those of brokers that do not answer.
func (d Destinations) RemoteReports(ctx context.Context, source string, id uint64) (reports []streamtime.Report) {
	t := d.Table().Topics.Get(source)
	if t == nil || d.Leaders.Peers == nil {
		return nil
	}
	brokers, places := map[raft.ServerID]bool{}, t.Now().Places
	for i := range places {
		if at := &places[i]; !at.Here() {
			for _, other := range at.Others.Brokers {
				brokers[other.ID] = true
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	var mu sync.Mutex // guards reports
	var wait sync.WaitGroup
	for broker := range brokers {
		wait.Go(func() {
			var answer peerapi.ReportedClocks
			q, into := remote.Question{Call: peerapi.CallReportClocks, Message: &peerapi.Report{ID: id}}, peerapi.Message(&answer)
			if !d.Image().Upgraded() {
				q.Call, into = peerapi.CallReportTimers, &answer.ReportedTimers
			}
			if _, err := d.Leaders.CallReachable(ctx, broker, q, into); err == nil {
				mu.Lock()
				defer mu.Unlock()
				reports = append(reports, answer.Partitions...)
			}
		})
	}
	wait.Wait()
	return reports
}
