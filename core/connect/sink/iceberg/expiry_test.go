package iceberg

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
)

// Snapshot N is written at time N, and the time is 8. The writers are this sink (w), an earlier release that did not name
// the source (e), another sink (o) and Spark (s).
func TestDueSnapshots(t *testing.T) {
	sources := map[rune]string{'w': "own", 'o': "other"}
	for _, tt := range []struct {
		writers        string
		keep           int
		age            int64
		metadata, want string
	}{
		{"ewwwwww", 1, 0, ``, "[1 2 3 4 5 6]"},
		{"ewwwwww", 3, 0, ``, "[1 2 3 4]"},
		{"ewwwwww", 9, 0, ``, "[]"},
		{"ewwwwww", 0, 3, ``, "[1 2 3 4 5]"},
		{"ewwwwww", 3, 3, ``, "[1 2 3 4]"},
		{"wwswwww", 1, 0, ``, "[1 2]"},
		{"wwwowww", 1, 0, ``, "[1 2 3]"},
		{"swwwwww", 1, 0, ``, "[]"},
		{"wwwwsss", 2, 0, ``, "[1 2]"},
		{"ewwwwww", 1, 0, `"current-snapshot-id":4`, "[1 2 3]"},
		{"ewwwwww", 1, 0, `"refs":{"t":{"type":"tag","snapshot-id":5}}`, "[1 2 3 4]"},
		{"ewwwwww", 1, 0, `"refs":{"a":{"type":"branch","snapshot-id":3}}`, "[]"},
		{"ewwwwww", 1, 0, `"refs":{"main":{"type":"branch","snapshot-id":7,"min-snapshots-to-keep":2}}`, "[1 2 3 4 5]"},
		{"ewwwwww", 1, 0, `"properties":{"history.expire.max-snapshot-age-ms":"5"}`, "[1 2 3]"},
		{"ewwwwww", 1, 0, `"properties":{"gc.enabled":"false"}`, "[]"},
		{"ewwwwww", 1, 0, `"properties":{"wasmill.position.own.0":""}`, "[1 2 3 4 5 6]"},
		{"wweewww", 1, 0, `"properties":{"wasmill.position.other.0":""}`, "[1 2]"},
	} {
		var state catalog.Table
		check(t, json.Unmarshal([]byte("{"+tt.metadata+"}"), &state.Metadata))
		for i, writer := range tt.writers {
			n := int64(i + 1)
			summary := map[string]string{"engine-name": "wasmill", "wasmill.source": sources[writer]}
			if writer == 's' {
				summary["engine-name"] = "spark"
			}
			state.Snapshots = append(state.Snapshots, catalog.Snapshot{ID: n, Parent: new(n - 1), Sequence: n, TimestampMS: n, Summary: summary})
		}
		slices.Reverse(state.Snapshots) // catalogs promise no order
		e := expiry{table: &Table{spec: &api.IcebergDestination{KeepSnapshots: tt.keep, SnapshotRetentionMS: tt.age}}, stream: "own"}
		var got []int64
		for _, s := range e.due(&state, time.UnixMilli(8)) {
			got = append(got, s.ID)
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
