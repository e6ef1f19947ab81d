package coordination

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	maxDueHeaderBytes = 255
	// deliveryMargin is the part of a topic's retention that is reserved for delivering a job after its due time.
	deliveryMargin = 24 * time.Hour
)

var _ queues.DelayLimits = queueTopics{}

// MaxDelay implements queues.DelayLimits.
func (t queueTopics) MaxDelay(q *queuestate.Queue) time.Duration {
	return maxDelayIn(sourceIn(t.Meta.Image(), q.Topic))
}

// maxDelayIn returns the longest delay that the settings of a topic, which may be nil, let a record outlast.
func maxDelayIn(t *metadata.Topic) time.Duration {
	if t == nil {
		return queues.MaxDelay
	}
	limit, _ := delayLimit(t)
	return limit
}

// delayLimit is maxDelayIn. If a setting can delete a record of any age, conflict names that setting and the remedy.
func delayLimit(t *metadata.Topic) (limit time.Duration, conflict string) {
	config, err := metadata.ParseExtendedConfig(t.Config)
	switch {
	case t.Compacted():
		return 0, "compaction can delete delayed jobs before they are due; use cleanup.policy=delete"
	case err == nil && config.RetentionBytes != metadata.Unlimited:
		return 0, "a size limit can delete delayed jobs before they are due; use retention.bytes=-1"
	case err != nil || config.Retention == metadata.Unlimited:
		return queues.MaxDelay, ""
	}
	return min(max(config.Retention-deliveryMargin, config.Retention/2), queues.MaxDelay), ""
}

func checkDueHeader(name string) error {
	if len(name) > maxDueHeaderBytes || strings.ContainsFunc(name, unicode.IsControl) || strings.TrimSpace(name) != name {
		return errcode.New(errcode.InvalidRequest,
			"due_header must have at most %d bytes, no control characters, and no spaces at its ends", maxDueHeaderBytes)
	}
	return nil
}

// prepareDueHeader checks the due header of a request that sets a queue, and notes it in the topic.
func (svc *Queues) prepareDueHeader(ctx context.Context, r *queues.Request) error {
	t := sourceIn(svc.Meta.Image(), r.Config.Topic)
	if t != nil && r.Config.DueHeader != "" {
		if _, conflict := delayLimit(t); conflict != "" {
			return errcode.New(errcode.InvalidRequest, "queue %q cannot have a due header on %q: %s", r.Queue, r.Config.Topic, conflict)
		}
	}
	if t != nil && t.HoldsDelayedJobs {
		return svc.protectUnreadJobs(ctx, r)
	}
	if r.Config.DueHeader == "" {
		return nil
	}
	_, err := svc.Changes.Spread(ctx, metadata.NoteDueHeader{Topic: metadata.TopicID(r.Source.ID)})
	return err
}

// noteFollowed sets Topic.HoldsDelayedJobs for a topic that a queue has followed after it was set. A failure must not stop the
// queue, so the next read retries.
func (t queueTopics) noteFollowed(ctx context.Context, q *queuestate.Queue, topic *metadata.Topic) {
	if q.DueHeader == "" || topic.HoldsDelayedJobs {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	if _, err := t.Changes.Propose(ctx, metadata.NoteDueHeader{Topic: topic.ID}); err != nil {
		t.Logger.Debug("cannot note that a topic has delayed jobs", "topic", topic.Name, "error", err)
	}
}

// protectUnreadJobs refuses to change or remove the due header of a queue with unread records, which may be delayed jobs.
// The coordinator protects the jobs that it has read.
func (svc *Queues) protectUnreadJobs(ctx context.Context, r *queues.Request) error {
	answer, err := svc.askQueue(ctx, &queues.Request{Do: queues.Describe, Queue: r.Queue})
	if errcode.Is(err, errcode.UnknownQueue) {
		return nil
	}
	if err != nil {
		return err
	}
	v := &answer.Queues[0]
	if v.DueHeader == "" || v.DueHeader == r.Config.DueHeader || v.TopicID != r.Source.ID {
		return nil
	}
	stored, err := svc.storedRange(ctx, r.Config.Topic)
	if err == nil && stored.hasUnread(v) {
		err = errcode.New(errcode.InvalidRequest, "queue %q has unread records that may be delayed jobs, so its due header "+
			"cannot be changed or removed; set due_header to %q, let workers empty the queue, or delete it", r.Queue, v.DueHeader)
	}
	return err
}

// storedRange has the first offset and the end of each partition of a topic.
type storedRange struct{ starts, ends []groups.Offset }

func (svc *Queues) storedRange(ctx context.Context, topic string) (storedRange, error) {
	starts, _, startErr := svc.offsetsAt(ctx, topic, nil, fetch.OffsetSpec{At: fetch.OffsetEarliest}, false)
	ends, _, endErr := svc.offsetsAt(ctx, topic, nil, fetch.OffsetSpec{At: fetch.OffsetLatest}, false)
	return storedRange{starts, ends}, cmp.Or(startErr, endErr)
}

// hasUnread reports whether a queue has not read all records of the range.
func (r storedRange) hasUnread(v *queues.View) bool {
	for partition, end := range r.ends {
		var next int64
		if partition < len(v.Progress) {
			next = v.Progress[partition].Next
		}
		if partition < len(r.starts) {
			next = max(next, r.starts[partition].Offset)
		}
		if next < end.Offset {
			return true
		}
	}
	return false
}

// retentionConflict returns why the settings of a topic could delete jobs of a queue before they are due, or "".
func retentionConflict(t *metadata.Topic, v *queues.View) string {
	if v.DueHeader == "" || uint64(t.ID) != v.TopicID {
		return ""
	}
	limit, conflict := delayLimit(t)
	if longest := time.Duration(v.Delays.LongestMS) * time.Millisecond; conflict == "" && longest > limit {
		return fmt.Sprintf("retention can delete delayed jobs before they are delivered; use a retention.ms of at least %d",
			(longest + min(longest, deliveryMargin)).Milliseconds())
	}
	return conflict
}

// delayProblem returns what endangers or blocks the delayed jobs of a queue, or "". t is its topic, or nil.
func delayProblem(t *metadata.Topic, v *queues.View) string {
	var problems []string
	if t != nil {
		problems = append(problems, retentionConflict(t, v))
	}
	if v.TimersFull {
		problems = append(problems, fmt.Sprintf("the queue stops at the next delayed job, because it holds %d or its coordinator "+
			"lacks memory; wait until jobs are due, use more queues, or raise coordinator-memory-bytes", queuestate.MaxTimers))
	}
	if v.Delays.Invalid > 0 {
		problems = append(problems, fmt.Sprintf("jobs with a malformed or excessive due time are not delivered (%d); set the "+
			"queue again with a dead-letter topic, or after raising the topic's retention", v.Delays.Invalid))
	}
	return strings.Join(slices.DeleteFunc(problems, func(p string) bool { return p == "" }), ". Also, ")
}

// ProtectDelayedJobs refuses a change of topic settings that could delete delayed jobs before they are due. It does not
// refuse the settings that a link copies from its source. Jobs that arrive later are held to the new settings.
func (svc *Queues) ProtectDelayedJobs(ctx context.Context, c metadata.Command) error {
	for _, t := range shortenedTopics(svc.Meta.Image(), c) {
		name, conflict, err := svc.endangeredQueue(ctx, t)
		if err != nil && t.HoldsDelayedJobs { // a lower retention must be able to free the full disk of any other topic
			return errcode.New(errcode.CoordinatorNotAvailable, "topic %q may have delayed jobs that the new settings would delete, "+
				"and its queues cannot be checked now; retry later, or purge the topic to free space: %s", t.Name, errcode.From(err).Detail)
		}
		if conflict != "" {
			// The caller may lack the permission to describe the queue, so only the log names it.
			request.LogCall(ctx, svc.Logger, "topic settings refused because of delayed jobs", "topic", t.Name, "queue", name)
			return errcode.New(errcode.InvalidConfig, "a queue with a due header reads topic %q: %s, purge the topic, or delete the queue",
				t.Name, conflict)
		}
	}
	return nil
}

// endangeredQueue returns a queue whose jobs the settings of t could delete before they are due, and why.
func (svc *Queues) endangeredQueue(ctx context.Context, t *metadata.Topic) (name, conflict string, _ error) {
	if !t.HoldsDelayedJobs { // a queue may be about to follow it
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, request.LookupWait)
		defer cancel()
	}
	// The offsets are read first, so that a queue whose workers keep up has passed them.
	stored, rangeErr := svc.storedRange(ctx, t.Name)
	views, err := svc.Views(ctx)
	if err = cmp.Or(rangeErr, err); err != nil {
		return "", "", err
	}
	for i := range views {
		v := &views[i]
		if source := sourceIn(svc.Meta.Image(), v.Topic); v.DueHeader == "" || source == nil || source.ID != t.ID {
			continue
		}
		if v.TopicID != uint64(t.ID) { // it will read the restored or recreated topic from its start
			v = &queues.View{Name: v.Name}
		}
		if v.Delays.Waiting > 0 {
			if conflict := retentionConflict(t, v); conflict != "" {
				return v.Name, conflict, nil
			}
		}
		if stored.hasUnread(v) {
			return v.Name, "its unread records may be delayed jobs that the new settings would delete; let its workers catch up", nil
		}
	}
	return "", "", nil
}

// shortenedTopics returns the topics, in their new settings, whose records a command lets expire sooner.
// It does not use metadata.Apply, which can refuse a command on a stale image that the metadata leader then accepts.
func shortenedTopics(image *metadata.Image, c metadata.Command) (topics []*metadata.Topic) {
	switch c := c.(type) {
	case metadata.SwitchFlow:
		for _, nested := range c.Commands {
			topics = append(topics, shortenedTopics(image, nested)...)
		}
	case metadata.AlterTopic:
		before := image.Topic(c.Name)
		if before == nil || c.Linked != 0 || len(c.Config) == 0 {
			return nil
		}
		after := &metadata.Topic{ID: before.ID, Name: before.Name, HoldsDelayedJobs: before.HoldsDelayedJobs, Config: map[string]string{}}
		maps.Copy(after.Config, before.Config)
		for key, value := range c.Config {
			if value == nil {
				delete(after.Config, key)
			} else {
				after.Config[key] = *value
			}
		}
		if maxDelayIn(after) < maxDelayIn(before) {
			topics = append(topics, after)
		}
	}
	return topics
}
