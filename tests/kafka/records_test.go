//go:build linux

package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (e endpoint) send(t *testing.T, records ...*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, e.client.ProduceSync(ctx, records...).FirstErr())
}

// ends returns the end offsets of a topic's partitions, including open transactions.
func (e endpoint) ends(ctx context.Context, topic string) (map[int32]int64, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for i := range int32(partitions) {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = i, -1
		asked.Partitions = append(asked.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = append(request.Topics, asked)
	response, err := request.RequestWith(ctx, e.client)
	if err != nil {
		return nil, err
	}
	ends := map[int32]int64{}
	for _, answered := range response.Topics {
		for _, p := range answered.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("end of %s-%d: %w", topic, p.Partition, err)
			}
			ends[p.Partition] = p.Offset
		}
	}
	return ends, nil
}

// read returns all committed records of a topic. It waits for open transactions, but not long: call it from eventually.
func (e endpoint) read(ctx context.Context, topic string) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	ends, err := e.ends(ctx, topic)
	if err != nil {
		return nil, err
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(e.servers, ",")...), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.MetadataMinAge(200*time.Millisecond), kgo.AlwaysRetryEOF())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	var records []*kgo.Record
	next := map[int32]int64{}
	for partition, end := range ends {
		for next[partition] < end {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return nil, fmt.Errorf("read %s at %v of %v: %w", topic, next, ends, err)
			}
			for _, r := range fetches.Records() {
				next[r.Partition] = r.Offset + 1
				if !r.Attrs.IsControl() {
					records = append(records, r)
				}
			}
		}
	}
	return records, nil
}

// await waits until a topic has as many committed records as wanted, and requires the same ones, in any order.
func (e endpoint) await(t *testing.T, topic string, want []string, format formatter, needed ...*program) {
	t.Helper()
	var got []string
	eventually(t, func() error {
		records, err := e.read(t.Context(), topic)
		if err == nil && len(records) < len(want) {
			err = fmt.Errorf("%s has %d of %d records", topic, len(records), len(want))
		}
		got = formatAll(records, format)
		return err
	}, needed...)
	wantSame(t, topic, got, want)
}

type formatter func(*kgo.Record) string

func formatAll(records []*kgo.Record, format formatter) (lines []string) {
	for _, r := range records {
		lines = append(lines, format(r))
	}
	return lines
}

func keyAndValue(r *kgo.Record) string { return string(r.Key) + " " + string(r.Value) }

func wantSame(t *testing.T, what string, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s has %d records, want %d; in sorted order, got %q for %q", what, len(got), len(want),
				got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("%s has %d records, want %d", what, len(got), len(want))
	}
}
