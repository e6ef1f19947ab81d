package client

import "github.com/wasmill/wasmill/core/api"

// Sources administers the webhook sources of a cluster.
type Sources struct{ Client *Client }

// Connectors returns the calls that links, sinks and sources share.
func (s Sources) Connectors() Connectors[api.SourceSpec, api.SourceStatus] {
	return Connectors[api.SourceSpec, api.SourceStatus]{Client: s.Client, Kind: api.KindSource}
}
