package olddata

import (
	"slices"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkRows continues make/rows.go: a stored row is subtracted, and the other one follows its table.
func checkRows(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	total := `{"count":1,"fields":{"amount":{"count":1,"sum":4,"min":4,"max":4,"avg":4}}}`
	change := func(topic string, r client.JSONRecord, results int) {
		res, err := c.ProduceRecords(ctx, topic, []client.JSONRecord{r})
		succeed(t, err)
		succeed(t, res.Err())
		for len(valuesOf(t, c, "debt")) < results {
			succeed(t, ctx.Err())
		}
	}
	change("loans", client.NewJSONRecord([]byte("a"), nil), 3)
	change("branches", client.NewJSONRecord([]byte("1"), []byte(`{"city":"Rome"}`)), 5)
	if got := valuesOf(t, c, "debt")[2:]; !slices.Equal(slices.Sorted(slices.Values(got)), []string{"", total, total}) {
		t.Errorf("the changes have written %q", got)
	}
}
