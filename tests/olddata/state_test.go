package olddata

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkState continues the derivation of make/state.go: b and d are still known, a has expired by 62 s, and the timers
// of the open windows fire.
func checkState(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	_, err := c.ProduceNDJSON(ctx, "visits", 0, []byte(`{"key":"ann","value":"b","timestamp":15000}
{"key":"bob","value":"e","timestamp":16000}
{"key":"cy","value":"a","timestamp":62000}
{"key":"cy","value":"d","timestamp":63000}
{"key":"cy","value":"f","timestamp":70000}`))
	succeed(t, err)
	for next := int64(0); next < 10; {
		s, err := client.ReadState(ctx, c, "tally", client.StateQuery{Stage: "aggregate"})
		succeed(t, err)
		next = s.Partitions[0].NextOffset
	}
	expectValues(t, c, "tallies", `{"start":0,"end":10000,"count":1}`, `{"start":10000,"end":20000,"count":2}`,
		`{"start":10000,"end":20000,"count":2}`, `{"start":60000,"end":70000,"count":1}`)
}
