package api

import "time"

// Activity is the response to GET /v1/activity. It is one broker's traffic in the last hour, or since its start.
type Activity struct {
	IntervalMS int64            `json:"interval_ms"` // The time between samples.
	Samples    []ActivitySample `json:"samples"`     // Oldest first.
}

// ActivitySample covers the time since the previous sample. Counts are per second, over all topics. Latencies are
// estimates from histograms, and absent if there was no request.
type ActivitySample struct {
	Time             time.Time `json:"time"`
	ProducedRecords  float64   `json:"produced_records" schema:"min=0"`
	FetchedRecords   float64   `json:"fetched_records" schema:"min=0"`
	DivertedRecords  float64   `json:"diverted_records" schema:"min=0"` // Dropped, rejected or routed by write pipelines.
	ProducedBytes    float64   `json:"produced_bytes" schema:"min=0"`
	FetchedBytes     float64   `json:"fetched_bytes" schema:"min=0"`
	ProduceMedianMS  float64   `json:"produce_median_ms,omitempty" schema:"min=0"`
	ProduceP99MS     float64   `json:"produce_p99_ms,omitempty" schema:"min=0"`
	PipelineMedianMS float64   `json:"pipeline_median_ms,omitempty" schema:"min=0"`
	PipelineP99MS    float64   `json:"pipeline_p99_ms,omitempty" schema:"min=0"`
}
