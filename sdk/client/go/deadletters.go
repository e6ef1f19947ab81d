package client

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/api"
)

// The types of ListDeadLetters and ReplayDeadLetters.
type (
	DeadLetter      = api.DeadLetter
	DeadLetterCause = api.DeadLetterCause
	DeadLetterPage  = api.DeadLetterPage
	Replay          = api.Replay
	ReplayResult    = api.ReplayResult
	ReplayedLetter  = api.ReplayedLetter
)

// ListDeadLetters returns one page of a partition of a dead-letter topic.
func ListDeadLetters(ctx context.Context, c *Client, topic string, partition int32, offset int64) (*DeadLetterPage, error) {
	r := get("list the dead letters of "+topic, fmt.Sprintf("%s?offset=%d", deadLettersPath(topic, partition), offset))
	r.required = "dead_letters"
	out := new(DeadLetterPage)
	if err := c.doJSON(ctx, r, nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// ReplayDeadLetters replays the first page of a range. Check the result's Error, then repeat the call from its
// NextOffset until that reaches the end of the range.
func ReplayDeadLetters(ctx context.Context, c *Client, topic string, partition int32, replay Replay) (*ReplayResult, error) {
	r := post("replay the dead letters of "+topic, deadLettersPath(topic, partition)+"/replay")
	r.repeatable, r.required = true, "results"
	out := new(ReplayResult)
	if err := c.doJSON(ctx, r, replay, out); err != nil {
		return nil, err
	}
	return out, nil
}

func deadLettersPath(topic string, partition int32) string {
	return fmt.Sprintf("/v1/topics/%s/partitions/%d/dead-letters", seg(topic), partition)
}
