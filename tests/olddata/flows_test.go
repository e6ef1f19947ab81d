package olddata

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkFlows continues make/flows.go.
func checkFlows(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	expectValues(t, c, "priced", `{"item":1,"price":7}`)
	res, err := c.ProduceRecords(ctx, "logins", []client.JSONRecord{client.NewJSONRecord(nil, []byte(`{"user":"ann"}`))})
	succeed(t, err)
	succeed(t, res.Err())
	_, err = c.AlterDerivation(ctx, "picky", client.DerivationChange{Skip: &client.RecordSkip{Offset: 1, DeadLetterTopic: "appeals-dead"}})
	succeed(t, err)
	_, err = CaughtUp(ctx, c)
	succeed(t, err)
	expectValues(t, c, "login-counts", `{"count":1}`, `{"count":2}`, `{"count":3}`)
	expectValues(t, c, "appeals-dead", `{"n":1}`, `{"n":2}`)
	expectValues(t, c, "shop-appeals", `{"shop":"a"}`)
}

// checkJoin continues joinedStreams of make/flows.go.
func checkJoin(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	res, err := c.ProduceRecords(ctx, "charges", []client.JSONRecord{client.NewJSONRecord(nil, []byte(`{"purchase":2}`))})
	succeed(t, err)
	succeed(t, res.Err())
	_, err = CaughtUp(ctx, c)
	succeed(t, err)
	expectValues(t, c, "paid", `{"purchases":{"id":1},"charges":{"purchase":1}}`, `{"purchases":{"id":2},"charges":{"purchase":2}}`)
	d, err := c.Derivation(ctx, "match")
	succeed(t, err)
	if j := d.Account.Join; j == nil || *j != (client.JoinCounts{Matched: 4}) {
		t.Errorf("the counts of the join are %+v, want 4 matched records", j)
	}
}

// checkWindowOfWindows closes the second window by the stream time of the first, which has no result for a later one.
func checkWindowOfWindows(t *testing.T, c *client.Client) {
	ctx, r := deadline(t), client.NewJSONRecord(nil, []byte(`{}`))
	r.Timestamp = []byte("105")
	res, err := c.ProduceRecords(ctx, "beats", []client.JSONRecord{r})
	succeed(t, err)
	succeed(t, res.Err())
	_, err = CaughtUp(ctx, c)
	succeed(t, err)
	expectValues(t, c, "beat-counts", `{"start":0,"end":100,"count":2}`)
}
