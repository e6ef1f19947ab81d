package olddata

import (
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkWatermarks continues make/watermarks.go. The second window stays open for the slower source partition.
func checkWatermarks(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	if got := valuesOf(t, c, "shop-sales"); len(got) != 4 {
		t.Errorf("shop-sales contains %q, want four records and no tick", got)
	}
	for partition := range int32(2) {
		_, err := c.ProduceNDJSON(ctx, "sales", partition, []byte(`{"value":{"shop":"a"},"timestamp":12000}
{"value":{"shop":"a"},"timestamp":21000}`))
		succeed(t, err)
		_, err = CaughtUp(ctx, c)
		succeed(t, err)
	}
	for len(valuesOf(t, c, "shop-totals")) < 2 {
		succeed(t, ctx.Err())
	}
	expectValues(t, c, "shop-totals", `{"start":0,"end":10000,"count":2}`, `{"start":10000,"end":20000,"count":4}`)
	for p := (client.DerivationProgress{}); p.StreamTimeMS < 20000 || !strings.Contains(p.WaitingFor, "by-shop"); {
		d, err := c.Derivation(ctx, "totals")
		succeed(t, err)
		p = d.Progress[0]
	}
}
