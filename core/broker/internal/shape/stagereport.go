package shape

import (
	"slices"

	"github.com/wasmill/wasmill/core/api"
)

// StageReport is what the stages of a pipeline did, at one broker or at several.
type StageReport struct {
	Failures []api.StageFailures
	Stats    []api.StageStats
}

// Add takes in what the stages did at other brokers. One of them may still run another version of the pipeline: of a stage
// that has another module there, nothing is taken.
func (r *StageReport) Add(other StageReport) {
	for _, f := range other.Failures {
		at := slices.IndexFunc(r.Failures, func(own api.StageFailures) bool { return own.Stage == f.Stage })
		if at < 0 {
			r.Failures = append(r.Failures, f)
			continue
		}
		if own := &r.Failures[at]; own.Module == f.Module {
			own.Records += f.Records
			own.BreakerOpen = own.BreakerOpen || f.BreakerOpen
			if f.LastAt.After(own.LastAt) {
				own.LastAt, own.LastError = f.LastAt, f.LastError
			}
		}
	}
	for _, s := range other.Stats {
		at := slices.IndexFunc(r.Stats, func(own api.StageStats) bool { return own.Stage == s.Stage })
		if at < 0 {
			r.Stats = append(r.Stats, s)
			continue
		}
		if own := &r.Stats[at]; own.Module == s.Module {
			counts := s.Counts()
			for i, count := range own.Counts() {
				*count += *counts[i]
			}
		}
	}
	slices.SortFunc(r.Failures, func(a, b api.StageFailures) int { return a.Stage - b.Stage })
}
