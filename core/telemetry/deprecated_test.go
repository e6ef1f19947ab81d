package telemetry

import (
	"testing"
	"time"
)

func TestDeprecatedMetricsMatchTheirReplacements(t *testing.T) {
	tel := start(t, Options{})
	tel.Stage("append", time.Millisecond)
	tel.Phase("append", time.Second)
	tel.RegisterInFlight(func() InFlight { return InFlight{Bodies: 64, Answers: 32} })
	wantValues(t, values(t, scrape(t, tel)), map[string]float64{
		"wasmill_stage_duration_seconds_count{stage=append}": 2,
		"wasmill_phase_duration_seconds_count{phase=append}": 2,
		"wasmill_http_in_flight_bytes{held_by=bodies}":       64,
		"wasmill_http_in_flight_bytes{held_by=answers}":      32,
		"wasmill_memory_in_use_bytes{budget=bodies}":         64,
	})
}
