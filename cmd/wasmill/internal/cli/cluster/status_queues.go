package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// queuesTimeout bounds the wait for the queue coordinators.
const queuesTimeout = 5 * time.Second

// examineQueues adds the problems of work queues and share groups. An unavailable coordinator is already reported as a
// partition without a leader.
func (h *Health) examineQueues(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, queuesTimeout)
	defer cancel()
	queues, _ := c.Queues(ctx)
	for _, q := range queues {
		if q.Problem != "" {
			h.add("queue", q.Name, q.Problem)
		}
		if !q.RecentLossAt.IsZero() {
			h.Problems = append(h.Problems, lostJobs(q))
		}
	}
}

func lostJobs(q client.Queue) problem {
	deadLetters, accept := "Set a dead-letter topic.", "Setting the queue again accepts the loss."
	if q.ShareGroup != "" {
		deadLetters = "Set errors.deadletterqueue.topic.name for the share group."
		accept = "A change of the group's settings accepts the loss."
	}
	var losses, remedies []string
	if q.DeletedJobs > 0 {
		losses = append(losses, "retention or a purge has deleted "+display.Plural(q.DeletedJobs, "unfinished job"))
		remedies = append(remedies, "Run more workers, or raise the topic's retention.")
	}
	if q.DiscardedJobs > 0 {
		losses = append(losses, "it has discarded "+display.Plural(q.DiscardedJobs, "dead job"))
		remedies = append(remedies, deadLetters)
	}
	return problem{
		What: "queue", Name: q.Name, Error: strings.Join(losses, ", and "), Remedy: strings.Join(append(remedies, accept), " "),
	}
}
