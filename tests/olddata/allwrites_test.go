package olddata

import (
	"slices"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkAllWrites checks that the pipeline of make/allwrites.go still processes derived records.
func checkAllWrites(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	_, err := c.ProduceRecords(ctx, "unguarded", []client.JSONRecord{
		client.NewJSONRecord(nil, []byte("dropped too")), client.NewJSONRecord(nil, []byte("kept too")),
	})
	succeed(t, err)
	for ctx.Err() == nil && !slices.Contains(valuesOf(t, c, "guarded"), "kept too") {
		<-time.After(20 * time.Millisecond)
	}
	if got := valuesOf(t, c, "guarded"); !slices.Equal(got, []string{"kept", "kept too"}) {
		t.Errorf("guarded has %q", got)
	}
}
