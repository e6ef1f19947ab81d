package client

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// promoteWait is how long a broker may wait for the source and the last records.
const promoteWait = 30 * time.Second

// Links administers the links, which copy topics from other clusters.
type Links struct{ Client *Client }

// Connectors returns the operations that links share with sinks and sources, such as Put and Describe.
func (l Links) Connectors() Connectors[api.LinkSpec, api.LinkStatus] {
	return Connectors[api.LinkSpec, api.LinkStatus]{Client: l.Client, Kind: api.KindLink}
}

// Promote makes linked topics writable. Unless the request forces it, the error is LINK_LAGGING while records are
// missing.
func (l Links) Promote(ctx context.Context, name string, request api.LinkPromotion) (*api.LinkPromoted, error) {
	r := post("promote link "+name, "/v1/links/"+seg(name)+"/promote")
	r.wait = promoteWait
	out := new(api.LinkPromoted)
	if err := l.Client.doJSON(ctx, r, request, out); err != nil {
		return nil, err
	}
	return out, nil
}
