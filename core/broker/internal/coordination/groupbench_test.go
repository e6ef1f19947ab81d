package coordination_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

// BenchmarkCommitGroup is commits, each on disk, of members that read a partition each. Commits that come at once share an entry.
func BenchmarkCommitGroup(b *testing.B) {
	for _, members := range []int{1, 64, 1000} {
		b.Run(fmt.Sprint("members=", members), func(b *testing.B) {
			br := brokertest.Start(b, broker.Options{})
			brokertest.MakeTopic(b, br, "load", int32(members))
			all := make([]*member, members)
			for i := range all {
				all[i] = joinAs(b, br, "g", fmt.Sprint("m", i), "load")
			}
			for range 2 { // give up, then get
				for _, m := range all {
					m.fetch(0)
				}
			}
			b.ResetTimer()
			var wait sync.WaitGroup
			for i, m := range all {
				wait.Go(func() {
					for n := i; n < b.N; n += members {
						m.at.Offsets = []api.GroupOffset{{Topic: "load", Partition: m.at.Offsets[0].Partition, Offset: int64(n + 1)}}
						if err := br.CommitGroup(b.Context(), "g", m.at); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			wait.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commits/s")
		})
	}
}
