package fetch

import (
	"context"
	"time"
)

func (s *source) DropReplica() { s.replica = nil }

func (s *source) Until() time.Time { return s.until }

func (r *Reader) Read(ctx context.Context, req FetchRequest, sources []source, limit time.Duration) (*FetchResponse, int, bool, error) {
	return r.read(ctx, req, sources, newPass(limit, sources))
}

func (r *Reader) FromFollowers(ctx context.Context, req FetchRequest, resp *FetchResponse) *FetchResponse {
	return r.fromFollowers(ctx, req, resp, req.Wait > 0)
}

func (r *Reader) OpenSources(ctx context.Context, req *FetchRequest) []source {
	return r.openSources(ctx, req)
}

var CloseSources = closeSources
