package client

import "github.com/wasmill/wasmill/core/api"

// Sources returns the calls that administer webhook sources.
func (c *Client) Sources() Connectors[api.SourceSpec, api.SourceStatus] {
	return Connectors[api.SourceSpec, api.SourceStatus]{Client: c, Kind: api.KindSource}
}

// Sources is the earlier way to reach Client.Sources.
type Sources struct{ Client *Client }

// Connectors is Client.Sources.
func (s Sources) Connectors() Connectors[api.SourceSpec, api.SourceStatus] { return s.Client.Sources() }
