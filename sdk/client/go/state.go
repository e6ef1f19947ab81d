package client

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// The types of ReadState.
type (
	StateQuery      = api.StateQuery
	DerivationState = api.DerivationState
	StatePartition  = api.StatePartition
	StateEntry      = api.StateEntry
)

// ReadState returns entries of a derivation's state, as of its last checkpoints.
func ReadState(ctx context.Context, c *Client, derivation string, q StateQuery) (*DerivationState, error) {
	query := url.Values{}
	for name, value := range map[string][]byte{"key": q.Key, "prefix": q.Prefix, "after": q.After} {
		if value != nil {
			query.Set(name, string(value))
		}
	}
	if q.Stage != "" {
		query.Set("stage", q.Stage)
	}
	if q.Partition != nil {
		query.Set("partition", strconv.Itoa(int(*q.Partition)))
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	out := new(DerivationState)
	path := "/v1/derivations/" + seg(derivation) + "/state?" + query.Encode()
	if err := c.doJSON(ctx, get("read the state of derivation "+derivation, path), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// StreamTime controls the clock of the temporary broker of 'wasmill test'. Other brokers refuse its requests.
type StreamTime struct{ Client *Client }

// Advance lets the idle timeout of all derivations expire, and a further duration pass.
func (s StreamTime) Advance(ctx context.Context, by time.Duration) error {
	return s.advance(ctx, url.Values{"by_ms": {strconv.FormatInt(by.Milliseconds(), 10)}})
}

// FollowWatermarks advances all derivations to the watermarks of their sources.
func (s StreamTime) FollowWatermarks(ctx context.Context) error {
	return s.advance(ctx, url.Values{"watermarks": {"true"}})
}

func (s StreamTime) advance(ctx context.Context, query url.Values) error {
	r := post("advance stream time", "/v1/stream-time/advance")
	r.query, r.wait = query, 10*time.Minute
	return s.Client.doJSON(ctx, r, nil, nil)
}
