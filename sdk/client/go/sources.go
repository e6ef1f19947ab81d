package client

import "github.com/wasmill/wasmill/core/api"

// Sources returns the calls that administer webhook sources.
func (c *Client) Sources() Connectors[api.SourceSpec, api.SourceStatus] {
	return Connectors[api.SourceSpec, api.SourceStatus]{Client: c, Kind: api.KindSource}
}
