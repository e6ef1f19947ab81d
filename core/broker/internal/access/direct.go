package access

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/record"
)

var errRevoked = errors.New("the caller may not read every partition of the fetch")

// FetchDirect is fetch.FetchDirect for the caller, who gets an error for each partition that it may not read. A
// revocation ends the wait.
func (r Readers) FetchDirect(
	ctx context.Context, from *fetch.Reader, unpack *record.Budget, req fetch.DirectFetch,
) (fetch.DirectFetched, error) {
	allow := func(name string) error { return r.AllowSource(ctx, auth.Read, name) }
	read := func(ctx context.Context) (fetch.DirectFetched, error) {
		return fetch.FetchDirect(ctx, from, unpack, allow, req)
	}
	if !r.enforces() || req.Wait <= 0 {
		return read(ctx)
	}
	check := func() error { return r.mayReadAll(ctx, req.Partitions) }
	fetched, err := Watched(ctx, r.Guard, check, read, func(f fetch.DirectFetched) { f.Release() })
	if errors.Is(err, errRevoked) { // one more pass has the result for each partition
		req.Wait = 0
		return read(ctx)
	}
	return fetched, err
}

// mayReadAll returns nil or errRevoked. It audits nothing.
func (r Readers) mayReadAll(ctx context.Context, partitions []fetch.DirectPartition) error {
	id, err := r.Identify(ctx)
	if err != nil {
		return errRevoked
	}
	for n, p := range partitions {
		if (n == 0 || p.Topic != partitions[n-1].Topic) && !r.allowsSource(id, auth.Read, p.Topic) {
			return errRevoked
		}
	}
	return nil
}
