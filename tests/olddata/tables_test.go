package olddata

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkLookupTables continues make/tables.go: the earlier results stay, and a new record gets the changed row.
func checkLookupTables(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	res, err := c.ProduceRecords(ctx, "receipts", []client.JSONRecord{client.NewJSONRecord(nil, []byte(`{"store":1}`))})
	succeed(t, err)
	succeed(t, res.Err())
	for done := false; !done; {
		d, err := c.Derivation(ctx, "locate")
		succeed(t, err)
		done = len(d.Progress) == 1 && d.Progress[0].NextOffset == 3
	}
	expectValues(t, c, "located-north", `{"store":1,"city":"Oslo"}`)
	expectValues(t, c, "located-json", `{"store":2,"city":"Rome"}`, `{"store":1,"city":"Bern"}`)
	if err := c.DeleteTopic(ctx, "stores"); err == nil {
		t.Error("a table in use was deleted")
	}
}
