package client

import "github.com/wasmill/wasmill/core/api"

// Sinks administers the sinks of a cluster.
type Sinks struct{ Client *Client }

// Connectors returns the calls that sinks share with links and sources.
func (s Sinks) Connectors() Connectors[api.SinkSpec, api.SinkStatus] {
	return Connectors[api.SinkSpec, api.SinkStatus]{Client: s.Client, Kind: api.KindSink}
}
