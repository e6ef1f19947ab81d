package olddata

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkPausedAtRecord repairs the derivation of make/outcomes.go. Its account continues.
func checkPausedAtRecord(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	d, err := c.Derivation(ctx, "careful")
	succeed(t, err)
	if !d.Paused || !strings.Contains(d.PauseReason, "offset 2") {
		t.Errorf("paused is %t with the reason %q, want a pause at offset 2", d.Paused, d.PauseReason)
	}
	_, err = c.PutDerivation(ctx, d.Name, client.DerivationSpec{Topic: d.Topic, Output: d.Output, Stages: d.Stages[:1]})
	succeed(t, err)
	d, err = c.AlterDerivation(ctx, d.Name, client.DerivationChange{Paused: new(false)})
	for err == nil && (d.Account == nil || d.Account.Records < 4) {
		d, err = c.Derivation(ctx, d.Name)
	}
	succeed(t, err)
	if a := d.Account; a.Records != 4 || a.Stored.Records != 3 || a.Filtered.Records != 1 {
		t.Errorf("account %+v, want three stored records and one filtered", a)
	}
	expectValues(t, c, "shop-refunds", `{"shop":"a"}`, `{}`, `{"shop":"b"}`)
}

// checkReplayMarks replays both dead letters of make/outcomes.go, the first of which is marked.
func checkReplayMarks(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	page, err := client.ListDeadLetters(ctx, c, "returns-dead", 0, 0)
	succeed(t, err)
	if l := page.DeadLetters; len(l) != 2 || len(l[0].ReplayedTo) != 1 || len(l[1].ReplayedTo) != 0 {
		t.Fatalf("dead letters %+v, want two, of which the first is replayed", l)
	}
	done, err := client.ReplayDeadLetters(ctx, c, "returns-dead", 0, client.Replay{ID: "second", Destination: "returns", EndOffset: 2})
	succeed(t, err)
	if r := done.Results; len(r) != 2 || r[0].Outcome != api.ReplayDuplicate || r[1].Outcome != api.ReplayStored || r[1].FromStage != 1 {
		t.Errorf("results %+v, want a duplicate and a record that resumed at stage 1", r)
	}
	expectValues(t, c, "returns", `{"n":1}`, `{"n":2}`)
}
