package client

import (
	"context"
	"net/url"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// Problems lists the problems of the given kinds, or of all kinds, in the resources that the caller may describe.
func (c *Client) Problems(ctx context.Context, kinds ...api.ProblemKind) ([]api.ResourceProblem, error) {
	var out api.ProblemList
	r := get("list problems", "/v1/problems")
	r.required = "problems"
	if len(kinds) > 0 {
		names := make([]string, len(kinds))
		for i, kind := range kinds {
			names[i] = string(kind)
		}
		r.query = url.Values{"kinds": {strings.Join(names, ",")}}
	}
	err := c.doJSON(ctx, r, nil, &out)
	return out.Problems, err
}
