package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

func groupPath(group string) string { return "/v1/groups/" + seg(group) }

// Groups lists the consumer groups by name, without their members and partitions.
func (c *Client) Groups(ctx context.Context) ([]Group, error) {
	var out api.GroupList
	err := c.doJSON(ctx, get("list consumer groups", "/v1/groups"), nil, &out)
	return out.Groups, err
}

// Group describes a consumer group; CodeGroupIDNotFound when there is none.
func (c *Client) Group(ctx context.Context, name string) (*Group, error) {
	out := new(Group)
	if err := c.doJSON(ctx, get("describe consumer group "+name, groupPath(name)), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// ResetGroup sets the offsets of a group, which is made when there is none, and returns them. Its members go on there.
func (c *Client) ResetGroup(ctx context.Context, name string, reset GroupReset) ([]GroupOffset, error) {
	var out api.GroupOffsets
	err := c.doJSON(ctx, post("reset consumer group "+name, groupPath(name)+"/reset"), reset, &out)
	return out.Offsets, err
}

// DeleteGroup deletes a consumer group without members, with its offsets.
func (c *Client) DeleteGroup(ctx context.Context, name string) error {
	r := del("delete consumer group "+name, groupPath(name))
	r.repeatable = false // the second answer would be that there is none
	return c.doJSON(ctx, r, nil, nil)
}
