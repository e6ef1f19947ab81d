package health

import (
	"context"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// queuesTimeout bounds the wait for the queue coordinators.
const queuesTimeout = 5 * time.Second

// checkQueues adds the problems of work queues and share groups.
func (r *report) checkQueues(ctx context.Context, s Source) error {
	ctx, cancel := context.WithTimeout(ctx, queuesTimeout)
	defer cancel()
	queues, _ := s.Queues(ctx) // an unavailable coordinator is already reported as a partition without a leader
	for _, q := range queues {
		p := problem{Kind: api.ProblemOfQueue, Name: q.Name, Topic: q.Topic}
		if q.Problem != "" {
			r.fail(p, q.Problem, "")
		}
		if !q.RecentLossAt.IsZero() {
			p.Condition, p.LastAt = api.ConditionDiscarding, q.RecentLossAt
			p.Cause, p.Remedy = lostJobs(q)
			r.add(p)
		}
	}
	return nil
}

func lostJobs(q api.Queue) (cause, remedy string) {
	deadLetters, accept := "Set a dead-letter topic.", "Setting the queue again accepts the loss."
	if q.ShareGroup != "" {
		deadLetters = "Set errors.deadletterqueue.topic.name for the share group."
		accept = "A change of the group's settings accepts the loss."
	}
	var losses, remedies []string
	if q.DeletedJobs > 0 {
		losses = append(losses, "retention or a purge has deleted "+plural(q.DeletedJobs, "unfinished job"))
		remedies = append(remedies, "Run more workers, or raise the topic's retention.")
	}
	if q.DiscardedJobs > 0 {
		losses = append(losses, "it has discarded "+plural(q.DiscardedJobs, "dead job"))
		remedies = append(remedies, deadLetters)
	}
	return strings.Join(losses, ", and "), strings.Join(append(remedies, accept), " ")
}
