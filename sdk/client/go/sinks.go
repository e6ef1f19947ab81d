package client

import "github.com/wasmill/wasmill/core/api"

// Sinks returns the calls that administer sinks.
func (c *Client) Sinks() Connectors[api.SinkSpec, api.SinkStatus] {
	return Connectors[api.SinkSpec, api.SinkStatus]{Client: c, Kind: api.KindSink}
}
