package backup

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// Verify reads a whole backup and runs the checks of Restore, without writing. It accepts an incomplete backup, as Restore
// does; see Manifest.Incomplete.
func (r *Repository) Verify(ctx context.Context, m *Manifest) error {
	if err := r.checkPresent(ctx, m); err != nil {
		return err
	}
	r.start(m.Bytes())
	old, err := r.image(ctx, m)
	if err != nil {
		return err
	}
	rs := &restoration{Repository: r, RestoreOptions: RestoreOptions{FS: discardFS{}}}
	if rs.image, err = rs.newCluster(old, m); err != nil {
		return err
	}
	for _, b := range m.Modules {
		if _, err := r.read(ctx, nil, b); err != nil {
			return err
		}
	}
	return r.eachPartition(ctx, m.Partitions, func(ctx context.Context, p *Partition, pool buffers) error {
		_, _, err := rs.writeLog(ctx, p, pool, "/")
		return err
	})
}

// eachPartition calls f for several partitions at a time.
func (r *Repository) eachPartition(
	ctx context.Context, partitions []Partition, f func(context.Context, *Partition, buffers) error,
) error {
	pool := newBuffers()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(Parallelism)
	for n := range partitions {
		g.Go(func() error {
			if err := f(ctx, &partitions[n], pool); err != nil {
				return fmt.Errorf("partition %s: %w", &partitions[n], err)
			}
			return nil
		})
	}
	return g.Wait()
}

// eachChunk calls use with each verified chunk, in order. It reads ahead as far as there are buffers.
func (r *Repository) eachChunk(ctx context.Context, p *Partition, pool buffers, use func([]byte) error) error {
	g, ctx := errgroup.WithContext(ctx)
	turn := make(chan struct{})
	close(turn)
	for _, k := range p.Chunks {
		buffer, err := pool.take(ctx)
		if err != nil {
			g.Go(func() error { return err })
			break
		}
		previous, done := turn, make(chan struct{})
		turn = done
		g.Go(func() error {
			data, err := r.readChunk(ctx, buffer, k)
			if err != nil {
				return err
			}
			select {
			case <-previous:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			if err := use(data); err != nil {
				return err
			}
			pool.put(data)
			close(done)
			return nil
		})
	}
	return g.Wait()
}
