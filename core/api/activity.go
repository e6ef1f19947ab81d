package api

import "time"

// Activity answers GET /v1/activity. It is one broker's traffic in the last hour, or since its start.
type Activity struct {
	IntervalMS int64            `json:"interval_ms"` // between samples
	Samples    []ActivitySample `json:"samples"`     // oldest first
}

// ActivitySample covers the time since the previous sample. Counts are per second, over all topics.
type ActivitySample struct {
	Time            time.Time `json:"time"`
	ProducedRecords float64   `json:"produced_records"`
	FetchedRecords  float64   `json:"fetched_records"`
	DivertedRecords float64   `json:"diverted_records"` // dropped, rejected or routed by write pipelines
	ProducedBytes   float64   `json:"produced_bytes"`
	FetchedBytes    float64   `json:"fetched_bytes"`
	// The latencies are estimates from histograms. They are 0 if there was no request.
	ProduceMedianMS  float64 `json:"produce_median_ms,omitempty"`
	ProduceP99MS     float64 `json:"produce_p99_ms,omitempty"`
	PipelineMedianMS float64 `json:"pipeline_median_ms,omitempty"`
	PipelineP99MS    float64 `json:"pipeline_p99_ms,omitempty"`
}
