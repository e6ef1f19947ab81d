//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// measureLoss takes brokers away, one after the other, and finds out how long each partition that they led takes no records.
func measureLoss(ctx context.Context, s settings, c *cluster) error {
	ask, err := c.client(0)
	if err != nil {
		return err
	}
	defer ask.Close()
	if _, err := ask.CreateTopic(ctx, client.TopicSpec{Name: "loss", Partitions: int32(s.partitions), Replication: brokers}); err != nil {
		return err
	}
	fmt.Printf("\n| Signal | Partitions led, of %d | First, s | Median, s | Last, s |\n|---|---|---|---|---|\n", s.partitions)
	for round := range 2 * s.rounds {
		if err := c.AwaitReplicas(ctx, ask); err != nil {
			return err
		}
		lost := 1 + round%(brokers-1) // not the one that is asked
		led, err := awaitShare(ctx, ask, lost)
		if err != nil {
			return err
		}
		took, err := c.lose(ctx, lost, round%2 == 1, led)
		if err != nil {
			return err
		}
		slices.Sort(took)
		how := map[bool]string{false: "SIGKILL", true: "SIGSTOP"}[round%2 == 1]
		fmt.Printf("| %s | %d | %.2f | %.2f | %.2f |\n", how, len(led),
			took[0].Seconds(), took[len(took)/2].Seconds(), took[len(took)-1].Seconds())
	}
	fmt.Println()
	return nil
}

// awaitShare returns the partitions that a broker leads, when each leads its share again.
func awaitShare(ctx context.Context, ask *client.Client, broker int) (led []int32, err error) {
	err = await(ctx, func() (bool, error) {
		topic, err := ask.Topic(ctx, "loss")
		if err != nil {
			return false, err
		}
		all := map[string][]int32{}
		for _, p := range topic.State {
			all[p.Leader] = append(all[p.Leader], p.Partition)
		}
		led = all[strconv.Itoa(broker+1)]
		for n := range brokers {
			if len(all[strconv.Itoa(n+1)]) < len(topic.State)/brokers {
				return false, nil
			}
		}
		return true, nil
	})
	return led, err
}

// lose kills a broker, or has it hang, and returns after what time each partition took a record. The broker is back then.
func (c *cluster) lose(ctx context.Context, lost int, hang bool, led []int32) ([]time.Duration, error) {
	if len(led) == 0 {
		return nil, fmt.Errorf("broker %d leads nothing", lost+1)
	}
	to, err := c.client(0)
	if err != nil {
		return nil, err
	}
	defer to.Close()
	pid := c.Brokers[lost].Pid()
	began := time.Now()
	if hang {
		err = syscall.Kill(pid, syscall.SIGSTOP)
	} else {
		err = c.Kill(lost)
	}
	if err != nil {
		return nil, err
	}
	took, errs := make([]time.Duration, len(led)), make([]error, len(led))
	var wg sync.WaitGroup
	for i, partition := range led {
		wg.Go(func() { errs[i], took[i] = produceOne(ctx, to, "loss", partition), time.Since(began) })
	}
	wg.Wait()
	if hang {
		errs = append(errs, syscall.Kill(pid, syscall.SIGCONT))
	} else {
		errs = append(errs, c.Start(ctx, lost))
	}
	return took, errors.Join(errs...)
}

// produceOne tries until a partition has taken a record.
func produceOne(ctx context.Context, to *client.Client, topic string, partition int32) error {
	var b record.Builder
	b.Reset(record.BuilderOptions{})
	b.Append(record.Record{Value: []byte("v")})
	batch, err := b.Build(nil)
	if err != nil {
		return err
	}
	return await(ctx, func() (bool, error) {
		_, err := to.ProduceBatches(ctx, topic, partition, batch)
		return err == nil, ctx.Err()
	})
}
