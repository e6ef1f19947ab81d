package records

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// delayingSource adds a due time to each record, for the queues that read the topic.
type delayingSource struct {
	source
	header []byte
	delay  time.Duration
	limit  time.Duration // from a record's timestamp to its due time
}

// withDelay returns a source whose records are due after a delay. It fails if no queue would wait for them, or if one
// would never deliver them.
func (f *produceFlags) withDelay(ctx context.Context, c *client.Client, src source, topic string) (source, error) {
	header, delay := f.dueHeader, f.delay
	if delay == 0 {
		return src, nil
	}
	queues, err := queuesBehind(ctx, c, topic)
	if err != nil {
		return nil, fmt.Errorf("check --delay: %w", err)
	}
	s, waits := delayingSource{src, []byte(header), delay, math.MaxInt64}, false
	for _, q := range queues {
		if q.DueHeader == "" || q.DueHeader != header && q.Topic == topic { // a view or a stage may rename the header
			continue
		}
		waits, s.limit = true, min(s.limit, time.Duration(q.MaxDelayMS)*time.Millisecond)
		if delay > s.limit {
			return nil, exit.UsageError(fmt.Errorf("--delay exceeds the limit of queue %q, which is %v, so the jobs would never run", q.Name, s.limit),
				"Shorten the delay, or raise the topic's retention.ms. 'wasmill queue get "+q.Name+"' shows other causes.")
		}
	}
	if waits {
		return s, nil
	}
	return s, explainNoWait(ctx, c, queues, topic, header)
}

// queuesBehind returns the work queues that the records of a topic can reach, as far as the caller may see them.
func queuesBehind(ctx context.Context, c *client.Client, topic string) ([]client.Queue, error) {
	queues, err := c.Queues(ctx)
	if err != nil {
		return nil, err
	}
	flow, err := client.Deployments{Client: c}.Flow(ctx)
	if err != nil {
		return nil, err
	}
	reached := map[api.FlowNode]bool{{Kind: "topic", Name: topic}: true, {Kind: "pipeline", Name: topic}: true}
	for before := 0; len(reached) > before; {
		before = len(reached)
		for _, e := range flow.Edges {
			if reached[e.From] && e.From.Kind != "sink" && e.Kind != "lookup" && e.Kind != "dead_letter" {
				reached[e.To] = true
			}
		}
	}
	return slices.DeleteFunc(queues, func(q client.Queue) bool {
		return q.ShareGroup != "" || q.Topic != topic && !reached[api.FlowNode{Kind: "queue", Name: q.Name}]
	}), nil
}

// explainNoWait refuses a delay that none of the queues obeys. It returns nil if the caller sees no queue and may lack the
// permission to see it, as a mere producer does.
func explainNoWait(ctx context.Context, c *client.Client, queues []client.Queue, topic, header string) error {
	if i := slices.IndexFunc(queues, func(q client.Queue) bool { return q.DueHeader != "" }); i >= 0 {
		q := queues[i]
		return exit.UsageError(fmt.Errorf("queue %q reads due times from the header %q, not %q, so the jobs would run at once", q.Name, q.DueHeader, header),
			fmt.Sprintf("Add --due-header %q.", q.DueHeader))
	}
	if len(queues) > 0 {
		q := queues[0]
		return exit.UsageError(fmt.Errorf("queue %q has no due header, so the jobs would run at once", q.Name),
			fmt.Sprintf("Set the queue again with --due-header %s, or omit --delay.", header))
	}
	if all, err := seesAllQueues(ctx, c); !all {
		return err
	}
	if _, err := c.Topic(ctx, topic); err != nil {
		return err
	}
	return exit.UsageError(fmt.Errorf("no queue reads topic %q, and other consumers would get the records at once", topic),
		fmt.Sprintf("Create one with 'wasmill queue set NAME --topic %s --due-header %s', or omit --delay.", topic, header))
}

func seesAllQueues(ctx context.Context, c *client.Client) (bool, error) {
	caller, err := client.NewSecurity(c).WhoAmI(ctx)
	if err != nil || caller.Mode != api.AuthOn {
		return err == nil, err
	}
	// Only a grant on all queues covers a random name.
	decision, err := client.NewSecurity(c).Check(ctx, api.AccessQuery{Operation: "describe", ResourceType: "queue", Name: rand.Text()})
	return err == nil && decision.Allowed, err
}

func (s delayingSource) next() (recordtext.Input, error) {
	in, err := s.source.next()
	if err != nil {
		return in, err
	}
	now := time.Now()
	due, written := now.Add(s.delay).Add(time.Millisecond-1).UnixMilli(), now.UnixMilli() // due is rounded up
	if in.Timestamp >= 0 {
		written = min(written, in.Timestamp)
	}
	// The longest delay stays valid although the record got its timestamp a moment ago.
	latest := written + s.limit.Milliseconds()
	if due-latest > time.Second.Milliseconds() {
		return in, fmt.Errorf("%s: the due time is more than %v after the record's timestamp, so the job would never run; "+
			"omit the timestamp or shorten --delay", in.Place, s.limit)
	}
	in.Headers = append(slices.Clip(in.Headers), record.RecordHeader{Key: s.header, Value: strconv.AppendInt(nil, min(due, latest), 10)})
	return in, nil
}
