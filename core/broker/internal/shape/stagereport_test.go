package shape

import (
	"reflect"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// TestStageReportsAddUp: counts of the same stage are summed up, the newest failure is told, and what ran another module
// stays out.
func TestStageReportsAddUp(t *testing.T) {
	at := time.Unix(100, 0)
	r := StageReport{
		Failures: []api.StageFailures{{Stage: 1, Module: "b@1", Records: 1, LastAt: at, LastError: "old"}},
		Stats:    []api.StageStats{{Stage: 0, Module: "a@1", Records: 2, Kept: 1}, {Stage: 1, Module: "b@1"}},
	}
	r.Add(StageReport{
		Failures: []api.StageFailures{
			{Stage: 0, Module: "a@1", Records: 5, LastAt: at}, {Stage: 1, Module: "b@1", Records: 2, BreakerOpen: true, LastAt: at.Add(1), LastError: "new"},
		},
		Stats: []api.StageStats{{Stage: 0, Module: "a@1", Records: 3, ElapsedNS: 4}, {Stage: 1, Module: "b@2", Records: 9}},
	})
	want := StageReport{
		Failures: []api.StageFailures{
			{Stage: 0, Module: "a@1", Records: 5, LastAt: at}, {Stage: 1, Module: "b@1", Records: 3, BreakerOpen: true, LastAt: at.Add(1), LastError: "new"},
		},
		Stats: []api.StageStats{{Stage: 0, Module: "a@1", Records: 5, Kept: 1, ElapsedNS: 4}, {Stage: 1, Module: "b@1"}},
	}
	if !reflect.DeepEqual(r, want) {
		t.Errorf("%+v, want %+v", r, want)
	}
}
