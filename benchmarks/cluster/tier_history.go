//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/core/api"
)

// measureHistory restarts two brokers, of which the second has ten times the history in the store.
func (b *tierBench) measureHistory(ctx context.Context) error {
	var topics [2]tierTopic
	var objects [2]int
	for side, size := range []int64{b.mib * mebibyte / 10, b.mib * mebibyte} {
		before, err := b.store.objects(ctx)
		if err != nil {
			return err
		}
		c, err := b.start(ctx, 1)
		if err != nil {
			return err
		}
		topics[side] = tierTopic{cluster: c, name: "history", partitions: 1, segmentBytes: mebibyte, localBytes: 4 * mebibyte, tiered: true}
		if err := topics[side].fill(ctx, size); err != nil {
			return err
		}
		after, err := b.store.objects(ctx)
		if err = errors.Join(err, c.Kill(0)); err != nil {
			return err
		}
		objects[side] = len(after) - len(before)
	}
	var start, memory comparison
	err := b.alternate(func(side int) error {
		t, began := topics[side], time.Now()
		if err := t.Start(ctx, 0); err != nil {
			return err
		}
		if err := produceOne(ctx, t.Brokers[0].Client, t.name, 0); err != nil {
			return err
		}
		start.add(side, milliseconds(time.Since(began)))
		<-time.After(1200 * time.Millisecond) // the first maintenance has the leader list its objects
		memory.add(side, float64(measure.ResidentBytes(t.Brokers[0].Pid()))/mebibyte)
		return t.Kill(0)
	})
	if err != nil {
		return err
	}
	printHead("A short and a long history",
		fmt.Sprintf("%d MiB in %d objects", b.mib/10, objects[0]), fmt.Sprintf("%d MiB in %d objects", b.mib, objects[1]))
	start.print("From a start after SIGKILL to the first write, ms")
	memory.print("Resident memory, MiB")
	return nil
}

// measureReplace gives a broker an empty disk, in a cluster that has 95 % of its records only in the store and in one
// without tiering, and times how long it takes to have all its replicas again.
func (b *tierBench) measureReplace(ctx context.Context) error {
	const partitions = 2
	var topics [2]tierTopic
	size := b.mib * mebibyte
	for side, local := range []int64{-1, size / partitions / 25} { // the segment that is being dropped adds up to 2 %
		c, err := b.start(ctx, brokers)
		if err != nil {
			return err
		}
		topics[1-side] = tierTopic{
			cluster: c, name: "replace", partitions: partitions, segmentBytes: size / partitions / 50, localBytes: local, tiered: local > 0,
		}
		if err := topics[1-side].fill(ctx, size); err != nil {
			return err
		}
	}
	local, err := topics[0].total(ctx, func(p api.PartitionState) int64 { return p.SizeBytes })
	if err != nil {
		return err
	}
	var took, written comparison
	b.rounds = (b.rounds + 1) / 2 // each takes many seconds
	err = b.alternate(func(side int) error {
		d, err := topics[side].replace(ctx, brokers-1, b.sameID)
		if err == nil {
			took.add(side, d.Seconds())
			written.add(side, float64(measure.WrittenBytes(topics[side].Brokers[brokers-1].Pid()))/mebibyte)
		}
		return err
	})
	if err != nil {
		return err
	}
	printHead(fmt.Sprintf("Replacement of a broker that holds %d MiB, %d rounds", b.mib, b.rounds),
		fmt.Sprintf("%.1f%% only in the store", 100-100*float64(local)/float64(size)), "Without tiering")
	took.print("From its start until it has all records, s")
	written.print("Written to its disk, MiB")
	return nil
}

// replace returns how long a new broker at the address of a lost one takes to have all records.
func (c *cluster) replace(ctx context.Context, n int, sameID bool) (time.Duration, error) {
	syscall.Sync()
	all, err := records(ctx, c.Brokers[0])
	if err = errors.Join(err, c.AwaitReplicas(ctx, c.Brokers[0].Client), c.Kill(n), os.RemoveAll(c.DataDir(n))); err != nil {
		return 0, err
	}
	lost, began := c.ids[n], time.Now()
	if !sameID {
		c.ids[n] += brokers
	}
	if err := c.Start(ctx, n); err != nil {
		return 0, err
	}
	err = await(ctx, func() (bool, error) {
		has, err := records(ctx, c.Brokers[n])
		return has >= all, err
	})
	took := time.Since(began)
	if err == nil && !sameID {
		err = await(ctx, func() (bool, error) { return c.Brokers[0].Client.RemoveBroker(ctx, fmt.Sprint(lost)) == nil, ctx.Err() })
	}
	return took, err
}
