package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// Discards acknowledges discarded records. The account then reports no problem until another record is discarded.
// Resuming a derivation has the same effect for it.
type Discards struct{ Client *Client }

// AcknowledgePipeline acknowledges the records that a topic's write pipeline has discarded.
func (d Discards) AcknowledgePipeline(ctx context.Context, topic string) error {
	return d.Client.doJSON(ctx, post("acknowledge the pipeline of "+topic, "/v1/topics/"+seg(topic)+"/pipeline/acknowledge"), nil, nil)
}

// AcknowledgeView acknowledges the records that a view has discarded.
func (d Discards) AcknowledgeView(ctx context.Context, name string) error {
	return d.Client.doJSON(ctx, post("acknowledge view "+name, "/v1/views/"+seg(name)+"/acknowledge"), nil, nil)
}

// SkipInView makes a view omit a record at which it would stop its readers.
func (d Discards) SkipInView(ctx context.Context, name string, skip api.ViewSkip) error {
	return d.Client.doJSON(ctx, post("skip a record of view "+name, "/v1/views/"+seg(name)+"/skips"), skip, nil)
}
