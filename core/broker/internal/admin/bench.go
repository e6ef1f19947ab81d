package admin

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/engine"
)

const (
	maxBenchMS = 10_000
	// benchBatch is the number of records that a benchmark gives to the stage at a time.
	benchBatch = 100
	// profileGrace is the time in which the last pass of a profile must end. A sample of a deep stack takes long.
	profileGrace = 10 * time.Second
)

func (r *DryRunRequest) checkBench() error {
	switch {
	case r.BenchMS < 0 || r.BenchMS > maxBenchMS:
		return errcode.New(errcode.InvalidRequest, "dry-run: bench_ms must be from 0 to %d", maxBenchMS)
	case r.BenchMS > 0 && len(r.Inputs) > 0:
		return errcode.New(errcode.InvalidRequest, "dry-run: bench_ms cannot be used with inputs")
	}
	return nil
}

// bench measures a stage on the records that it has not failed on. It returns nil if there are none. The first half of
// the duration measures the time, and the second takes the profile, which slows the stage down.
func bench(ctx context.Context, trial *Trial, run *TrialRun, verdicts []DryRunVerdict, duration time.Duration) (*api.DryRunBench, error) {
	var records []record.Record
	for _, v := range verdicts {
		if !v.Failed {
			records = append(records, run.Records[v.Index])
		}
	}
	if len(records) == 0 {
		return nil, nil
	}
	pass := func(ctx context.Context, trial *Trial) (fuel int64, err error) {
		for run.Records = range slices.Chunk(records, benchBatch) {
			if err := trial.Run(ctx, run); err != nil {
				return 0, err
			}
			fuel += run.Notes.Outcome.Fuel
		}
		return fuel, nil
	}
	result := new(api.DryRunBench)
	started, before := time.Now(), processTime()
	for result.Records == 0 || time.Since(started) < duration/2 {
		fuel, err := pass(ctx, trial)
		if err != nil {
			return nil, err
		}
		result.Records, result.Fuel = result.Records+int64(len(records)), result.Fuel+fuel
	}
	// The stage runs on one CPU at a time, so more than the elapsed time is other work of the broker.
	result.CPUNS = int64(min(processTime()-before, time.Since(started)))

	var err error
	result.Profile, err = profileOf(ctx, trial, duration/2, pass)
	return result, err
}

// profileOf repeats pass on a new instance until the duration ends.
func profileOf(ctx context.Context, trial *Trial, duration time.Duration, pass func(context.Context, *Trial) (int64, error)) ([]byte, error) {
	profile := new(engine.Profile)
	ctx = engine.WithProfile(ctx, profile)
	sampled, err := trial.reopen(ctx)
	if err != nil {
		return nil, err
	}
	defer sampled.Close()
	limited, cancel := context.WithTimeout(ctx, duration+profileGrace)
	defer cancel()
	for started, first := time.Now(), true; err == nil && (first || time.Since(started) < duration); first = false {
		_, err = pass(limited, sampled)
	}
	if limited.Err() != nil {
		err = ctx.Err()
	}
	var out bytes.Buffer
	err = errors.Join(err, profile.Write(&out))
	return out.Bytes(), err
}
