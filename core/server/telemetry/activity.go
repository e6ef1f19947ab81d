package telemetry

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

const (
	activityInterval = 10 * time.Second
	activitySamples  = int(time.Hour / activityInterval)
)

// The phases whose latency a sample has, as the broker names them.
const phaseProduce, phasePipeline = "produce", "pipeline"

// activity keeps the last hour of the broker's traffic, for the console's plots.
type activity struct {
	topics *cells[string, topicCell]
	phases *cells[string, histogram]
	stop   func() // ends the sampling and waits for it

	// Only the sampling goroutine uses these.
	sampledAt         time.Time
	produce, pipeline bucketCounts // at sampledAt

	mu      sync.Mutex
	samples []api.ActivitySample
}

// traffic has the counters of a topic that a sample sums.
type traffic struct{ producedRecords, fetchedRecords, divertedRecords, producedBytes, fetchedBytes int64 }

type bucketCounts [len(durationBounds) + 1]uint64

func startActivity(topics *cells[string, topicCell], phases *cells[string, histogram]) *activity {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	a := &activity{topics: topics, phases: phases, sampledAt: time.Now(), stop: func() { cancel(); running.Wait() }}
	running.Go(func() {
		ticker := time.NewTicker(activityInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				a.sample(time.Now())
			case <-ctx.Done():
				return
			}
		}
	})
	return a
}

// sample adds the traffic since the last sample. Each topic keeps its own earlier counts, so that a deleted topic does not lower the sum.
func (a *activity) sample(now time.Time) {
	seconds := now.Sub(a.sampledAt).Seconds()
	if seconds <= 0 {
		return
	}
	var sum traffic
	for c := range a.topics.each() {
		was := c.sampled
		c.sampled = traffic{
			producedRecords: c.producedRecords.Load(), fetchedRecords: c.fetchedRecords.Load(),
			divertedRecords: c.drops.Load() + c.rejections.Load() + c.routings.Load(),
			producedBytes:   c.producedBytes.Load(), fetchedBytes: c.fetchedBytes.Load(),
		}
		sum.producedRecords += c.sampled.producedRecords - was.producedRecords
		sum.fetchedRecords += c.sampled.fetchedRecords - was.fetchedRecords
		sum.divertedRecords += c.sampled.divertedRecords - was.divertedRecords
		sum.producedBytes += c.sampled.producedBytes - was.producedBytes
		sum.fetchedBytes += c.sampled.fetchedBytes - was.fetchedBytes
	}
	rate := func(count int64) float64 { return rounded(float64(count) / seconds) }
	produce, pipeline := a.produce.advance(a.phases.known(phaseProduce)), a.pipeline.advance(a.phases.known(phasePipeline))
	a.sampledAt = now
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.samples) == activitySamples {
		a.samples = slices.Delete(a.samples, 0, 1)
	}
	a.samples = append(a.samples, api.ActivitySample{
		Time:            now.UTC().Truncate(time.Millisecond),
		ProducedRecords: rate(sum.producedRecords), FetchedRecords: rate(sum.fetchedRecords), DivertedRecords: rate(sum.divertedRecords),
		ProducedBytes: rate(sum.producedBytes), FetchedBytes: rate(sum.fetchedBytes),
		ProduceMedianMS: produce.quantileMS(0.5), ProduceP99MS: produce.quantileMS(0.99),
		PipelineMedianMS: pipeline.quantileMS(0.5), PipelineP99MS: pipeline.quantileMS(0.99),
	})
}

// advance sets b to the counts of a histogram, which may be nil, and returns the increase.
func (b *bucketCounts) advance(h *histogram) (increase bucketCounts) {
	for i := 0; h != nil && i < len(b); i++ {
		count := h.buckets[i].Load()
		increase[i], b[i] = count-b[i], count
	}
	return increase
}

// quantileMS interpolates within a bucket, as histogram_quantile does in Prometheus. It is 0 without observations.
func (b *bucketCounts) quantileMS(fraction float64) float64 {
	var total uint64
	for _, count := range b {
		total += count
	}
	if total == 0 {
		return 0
	}
	rank, lower := fraction*float64(total), 0.0
	for i, bound := range durationBounds {
		count, upper := float64(b[i]), float64(bound)/float64(ms)
		if count >= rank {
			return rounded(lower + (upper-lower)*rank/count)
		}
		rank, lower = rank-count, upper
	}
	return lower
}

// rounded keeps four decimals, which halves the size of a response.
func rounded(x float64) float64 { return math.Round(x*1e4) / 1e4 }

func (a *activity) describe() api.Activity {
	a.mu.Lock()
	defer a.mu.Unlock()
	return api.Activity{IntervalMS: activityInterval.Milliseconds(), Samples: append([]api.ActivitySample{}, a.samples...)}
}
