package telemetry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/stream/account"
)

// sampleAccounts has a different count for each outcome, and reasons that must not appear in the metrics.
func sampleAccounts() []account.Entry {
	count := func(n int64) api.RecordOutcome {
		return api.RecordOutcome{Records: n, LastStage: "stage 0 (check@1)", LastReason: "a quoted record"}
	}
	return []account.Entry{
		{Kind: "derivation", Name: "alerts", Problem: true, Halted: true, Counts: api.Account{
			Records: 28, Stored: count(1), Filtered: count(2), Absorbed: count(3), Rejected: count(4), Failed: count(5),
			DeadLettered: count(6), Missed: count(7), Discarded: count(16),
		}},
		{Kind: "pipeline", Name: "orders"},
	}
}

func TestAccountsAboveTheLimitAreAddedUp(t *testing.T) {
	one := api.RecordOutcome{Records: 1}
	lossy := api.Account{Failed: one, Discarded: one}
	tel := start(t, Options{})
	tel.RegisterAccounts(func() []account.Entry {
		entries := []account.Entry{
			{Kind: "view", Name: "a", Counts: lossy},
			{Kind: "derivation", Name: "y", Counts: lossy, Problem: true, Halted: true},
			{Kind: "derivation", Name: "z", Counts: lossy},
			{Kind: "derivation", Name: "x", Counts: lossy},
		}
		for n := range maxTransforms {
			entries = append(entries, account.Entry{Kind: "derivation", Name: fmt.Sprint("d", n)})
		}
		return entries
	})
	text := scrape(t, tel)
	wantValues(t, values(t, text), map[string]float64{
		"wasmill_transform_records_total{kind=derivation,name=(other),outcome=failed}": 3,
		"wasmill_transform_discarded_records_total{kind=derivation,name=(other)}":      3,
		"wasmill_transform_discarded_records_total{kind=view,name=(other)}":            1,
		"wasmill_transform_discarding{kind=derivation,name=(other)}":                   1,
		"wasmill_transform_discarding{kind=derivation,name=d0}":                        0,
		"wasmill_transform_discarding{kind=view,name=(other)}":                         0,
		"wasmill_derivation_halted{derivation=(other)}":                                1,
	})
	if got := strings.Count(text, "\nwasmill_transform_discarding{"); got != maxTransforms+2 {
		t.Errorf("got %d series, want %d", got, maxTransforms+2)
	}
}
