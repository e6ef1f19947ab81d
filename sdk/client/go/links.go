package client

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// promoteWait is how long a broker may wait for the source and the last records.
const promoteWait = 30 * time.Second

// LinkConnectors administers the links, which copy topics from other clusters.
type LinkConnectors struct {
	Connectors[api.LinkSpec, api.LinkStatus]
}

// Links returns the calls that administer links.
func (c *Client) Links() LinkConnectors {
	return LinkConnectors{Connectors[api.LinkSpec, api.LinkStatus]{Client: c, Kind: api.KindLink}}
}

// Promote makes linked topics writable. Unless the request forces it, the error is LINK_LAGGING while records are
// missing.
func (l LinkConnectors) Promote(ctx context.Context, name string, request api.LinkPromotion) (*api.LinkPromoted, error) {
	r := post("promote link "+name, "/v1/links/"+seg(name)+"/promote")
	r.wait = promoteWait
	out := new(api.LinkPromoted)
	if err := l.Client.doJSON(ctx, r, request, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Save copies the records that the source has beyond a promoted topic into a new topic. After an error, the same call
// continues the copy.
func (l LinkConnectors) Save(ctx context.Context, name string, request api.LinkSave) (*api.LinkSaved, error) {
	total := new(api.LinkSaved)
	for !total.Complete {
		r := post("save the stranded records of link "+name, "/v1/links/"+seg(name)+"/save")
		r.wait = promoteWait
		var step api.LinkSaved
		if err := l.Client.doJSON(ctx, r, request, &step); err != nil {
			return nil, err
		}
		total.Records, total.Complete = total.Records+step.Records, step.Complete
	}
	return total, nil
}
