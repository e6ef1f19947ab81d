package metadata

import (
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// NoteDueHeader sets Topic.HoldsDelayedJobs. It precedes the change that gives a queue of the topic a due header, and the
// first read of a queue that has followed its topic's name to a new topic.
type NoteDueHeader struct {
	Topic TopicID `json:"topic"`
}

func (NoteDueHeader) kind() (string, int) { return "note_due_header", 1 }

func (c NoteDueHeader) apply(next *Image, _ time.Time) (Result, error) {
	old := next.TopicByID(c.Topic)
	if old == nil {
		return Result{}, errcode.New(errcode.UnknownTopicOrPartition, "the topic of the queue was deleted: create it first")
	}
	if old.HoldsDelayedJobs {
		return Result{Topic: old}, nil
	}
	t := *old
	t.HoldsDelayedJobs = true
	next.putTopic(&t)
	return Result{Changed: true, Topic: &t}, nil
}
