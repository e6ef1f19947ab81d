package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// lateProblemAge is how long a late record is reported, unless it is deleted from its dead-letter topic.
const lateProblemAge = 24 * time.Hour

// examineLate reports the late records that a derivation has written to a dead-letter topic, because its results lack them.
func (h *Health) examineLate(ctx context.Context, c *client.Client, d client.Derivation) {
	a := d.Account
	at := slices.IndexFunc(d.Stages, func(s client.Stage) bool { return s.DeadLetterTopic != "" && s.OnError != api.OnErrorDeadLetter })
	if at < 0 || a == nil || time.Since(a.DeadLettered.LastAt) > lateProblemAge {
		return
	}
	late := a.Late
	if a.Join != nil {
		late += a.Join.Late
	}
	if late == 0 {
		return
	}
	topic := d.Stages[at].DeadLetterTopic
	if t, err := c.Topic(ctx, topic); err == nil && t.Records == 0 { // the caller may not be allowed to describe it
		return
	}
	h.Problems = append(h.Problems, problem{
		What: "derivation", Name: d.Name,
		Error: fmt.Sprintf("its results lack %s; see the dead-letter topic %s", display.Plural(late, "late record"), topic),
		Remedy: fmt.Sprintf(`To count such records, raise "grace" and replay the derivation. `+
			"'wasmill topic purge %s --before latest' deletes the dead letters and ends this problem.", topic),
	})
}
