package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

const (
	linkPartitions  = 3
	linkRecordBytes = 1000
	// copyPatience covers the start of MirrorMaker on a slow machine.
	copyPatience = 3 * time.Minute
)

// planLink is planWorkloads for the comparison of a link with MirrorMaker 2.
func planLink(s settings) (func(context.Context, *contest) error, error) {
	if s.brokers != 1 || s.backlog < 1 {
		return nil, errors.New("-link needs -brokers 1, and a -backlog of at least 1")
	}
	flushes, err := s.flushes()
	return func(ctx context.Context, c *contest) (err error) {
		w, source := c.peers[0].(*wasmill), c.peers[1].(*kafka)
		var copiers []copier
		var toMaker []ratio
		for i, flush := range flushes {
			link, err := startLink(ctx, w, source, flush)
			if err != nil {
				return err
			}
			defer link.target.admin.Close()
			copiers, toMaker = append(copiers, link), append(toMaker, ratio{i, len(flushes)})
		}
		mirrored := topic{name: "mirrored", partitions: linkPartitions}
		if err := source.create(ctx, mirrored); err != nil {
			return err
		}
		maker, stop, err := startMirrorMaker(ctx, filepath.Join(filepath.Dir(w.data), "mirror"), source, mirrored)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, stop()) }()
		copiers = append(copiers, maker)
		var entrants []entrant
		for _, each := range copiers {
			if _, err := each.await(ctx, source); err != nil {
				return fmt.Errorf("%s: %w", each.name, err)
			}
			entrants = append(entrants, entrant{each.name, func() (sample, error) {
				if err := c.fillCache(ctx); err != nil {
					return sample{}, err
				}
				return each.catchUp(ctx, source, s.backlog)
			}})
		}
		r, err := c.method.run(entrants, toMaker)
		if err != nil {
			return err
		}
		fmt.Printf("`-link`: a backlog of %d uncompressed records of %d bytes in %d partitions of %s. %d rounds.\n\n",
			s.backlog, linkRecordBytes, linkPartitions, source.name(), r.rounds)
		fmt.Println("| System | Records per second | Ratio to MirrorMaker | CPU per record with the target broker, µs " +
			"| Memory of the copying process, MB | Memory ratio |\n" + strings.Repeat("|---", 6) + "|")
		for i := range copiers {
			ratios := [2]string{"-", "-"}
			if i < len(toMaker) {
				memory, _ := r.interval(toMaker[i], memoryOf)
				ratios = [2]string{r.ratioCell(toMaker[i]), memory.String()}
			}
			fmt.Println("|", strings.Join([]string{
				copiers[i].name, median(r.samples[i], rateOf, "k") + r.coldMark(i), ratios[0],
				median(r.samples[i], processorOf, ""), median(r.samples[i], memoryOf, ""), ratios[1],
			}, " | "), "|")
		}
		return nil
	}, err
}

// catchUp stops the copying process, writes a backlog, and measures how fast the process copies it.
func (c copier) catchUp(ctx context.Context, source *kafka, records int) (s sample, err error) {
	if err := suspend(c.pid); err != nil {
		return s, err
	}
	err = errors.Join(source.writeBacklog(ctx, c.topic, records), settle(ctx))
	used := func(of func(int) time.Duration) (sum time.Duration) {
		for _, pid := range append(slices.Clone(c.others), c.pid) {
			sum += of(pid)
		}
		return sum
	}
	processor, compiler, began := used(measure.ProcessorTime), used(measure.CompilerTime), time.Now()
	if err = errors.Join(err, resume(c.pid)); err != nil {
		return s, err
	}
	peak, err := c.await(ctx, source)
	took := time.Since(began).Seconds()
	return sample{
		rate: float64(records) / took / 1e3, memory: float64(peak) / 1e6,
		processor: (used(measure.ProcessorTime) - processor).Seconds() * 1e6 / float64(records),
		compiling: (used(measure.CompilerTime) - compiler).Seconds() / took,
	}, err
}

// await waits until the target has as many records as the source. It returns the peak memory of the copying process.
func (c copier) await(ctx context.Context, source *kafka) (peak int64, _ error) {
	want, err := source.total(ctx, c.topic)
	if err != nil {
		return 0, err
	}
	for deadline := time.Now().Add(copyPatience); ; time.Sleep(10 * time.Millisecond) {
		got, err := c.target.total(ctx, c.topic) // which fails until the topic exists
		peak = max(peak, measure.ResidentBytes(c.pid))
		switch {
		case err == nil && got == want:
			return peak, nil
		case got > want, ctx.Err() != nil, time.Now().After(deadline):
			return 0, errors.Join(fmt.Errorf("the target has %d of %d records", got, want), err, ctx.Err())
		}
	}
}

func kafkaAt(address string) (k *kafka, err error) {
	k = &kafka{seeds: kgo.SeedBrokers(address)}
	k.admin, err = kgo.NewClient(k.seeds)
	return k, err
}

// total is the sum of the end offsets of a topic on a single broker.
func (k *kafka) total(ctx context.Context, t topic) (sum int64, _ error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: t.name}
	for number := range int32(t.partitions) {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = number, -1
		asked.Partitions = append(asked.Partitions, p)
	}
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = append(q.Topics, asked)
	response, err := q.RequestWith(ctx, k.admin.SeedBrokers()[0])
	if err != nil {
		return 0, err
	}
	for _, p := range response.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return 0, err
		}
		sum += p.Offset
	}
	return sum, nil
}

// writeBacklog writes keyed records, in batches of the size that Kafka's Java producer has by default.
func (k *kafka) writeBacklog(ctx context.Context, t topic, records int) error {
	c, err := kgo.NewClient(k.seeds, kgo.DefaultProduceTopic(t.name), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(16<<10))
	if err != nil {
		return err
	}
	defer c.Close()
	value := make([]byte, linkRecordBytes)
	for i := range value {
		value[i] = byte('a' + rand.IntN(26))
	}
	var failed atomic.Pointer[error]
	for n := range records {
		c.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, n), Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Store(&err)
			}
		})
	}
	if err := c.Flush(ctx); err != nil || failed.Load() == nil {
		return err
	}
	return *failed.Load()
}
