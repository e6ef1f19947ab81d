package olddata

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkDefaults continues the window of make/defaults.go with another spelling of its key, a tie in time, and a record
// within the default grace.
func checkDefaults(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	expectValues(t, c, "public-fees", `{"n":1}`)
	_, err := c.ProduceNDJSON(ctx, "readings", 0, []byte(`{"key":"7","value":{"state":"next"},"timestamp":185000}
{"key":{"id":7},"value":{"state":"a"},"timestamp":125000}
{"key":"7","value":{"state":"next"},"timestamp":195000}`))
	succeed(t, err)
	for len(valuesOf(t, c, "last-readings")) == 0 {
		succeed(t, ctx.Err())
	}
	expectValues(t, c, "last-readings", `{"start":120000,"end":180000,"count":2,"last":{"state":"a"}}`)
	expectValues(t, c, "dead-letters.derivation.last-reading", `{"state":"late"}`)
}
