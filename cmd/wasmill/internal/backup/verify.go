package backup

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Verify reads a whole backup and checks that this release can restore it.
func (r *Repository) Verify(ctx context.Context, m *Manifest) error {
	if err := r.checkPresent(ctx, m); err != nil {
		return err
	}
	r.start(m.Bytes())
	if _, err := r.image(ctx, m); err != nil {
		return err
	}
	for _, b := range m.Modules {
		if _, err := r.read(ctx, nil, b); err != nil {
			return err
		}
	}
	return r.eachPartition(ctx, m.Partitions, func(ctx context.Context, p *Partition, pool buffers) error {
		if _, err := r.state(ctx, p); err != nil {
			return err
		}
		return r.eachChunk(ctx, p, pool, checkChunk)
	})
}

func checkChunk(data []byte) error {
	for _, err := range log.ExportedEntries(data) {
		if err != nil {
			return damaged("%w", err)
		}
	}
	return nil
}

func (r *Repository) state(ctx context.Context, p *Partition) ([]byte, error) {
	state, err := r.read(ctx, nil, p.State)
	if err != nil {
		return nil, err
	}
	if err := partition.CheckState(state, p.EndOffset); err != nil { // the checksum was right
		return nil, fmt.Errorf("%w: %w", ErrNewer, err)
	}
	return state, nil
}

// eachPartition calls f for several partitions at a time.
func (r *Repository) eachPartition(
	ctx context.Context, partitions []Partition, f func(context.Context, *Partition, buffers) error,
) error {
	pool := newBuffers()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelism)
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
			data, err := r.read(ctx, buffer, k.Blob)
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
