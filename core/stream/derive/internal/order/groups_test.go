package order

import (
	"testing"

	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

func TestBacklogLimit(t *testing.T) {
	other := func(stalled string) reports { return reports{0: {}, 1: {Stalled: stalled}} }
	cases{
		"all have scanned":  {backlogLimit(snapshot{next: 5, partitions: 2, reports: other("")}), noLimit},
		"only behind":       {backlogLimit(snapshot{next: 5, partitions: 2, reports: other(streamtime.Behind)}), noLimit},
		"scanning":          {backlogLimit(snapshot{next: 5, partitions: 2, reports: other(eventtime.CheckingBacklog)}), limit{5, ""}},
		"scanning for long": {backlogLimit(snapshot{next: 5, partitions: 2, reports: other(eventtime.CheckingBacklog), waited: longWait}), limit{5, ""}},
		"paused":            {backlogLimit(snapshot{next: 5, partitions: 2, reports: other(eventtime.Paused)}), limit{5, ""}},
		"paused for long":   {backlogLimit(snapshot{next: 5, partitions: 2, reports: other(eventtime.Paused), waited: longWait}), noLimit},
		"silent":            {backlogLimit(snapshot{next: 5, partitions: 3, reports: other("")}), limit{5, ""}},
		"silent for long":   {backlogLimit(snapshot{next: 5, partitions: 3, reports: other(""), waited: longWait}), noLimit},
	}.check(t)
}
