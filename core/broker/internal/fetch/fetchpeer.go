package fetch

import (
	"context"
	"encoding/json"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
)

// FetchForPeer reads partitions that this broker leads.
func (r *Reader) FetchForPeer(ctx context.Context, m *peerapi.Fetch, identify bool) ([]byte, error) {
	req := FetchRequest{MinBytes: m.MinBytes, Wait: m.Wait, identify: identify}
	for _, p := range m.Partitions {
		fp := FetchPartition{Topic: p.Topic, Partition: p.Number, Offset: p.Offset, MaxBytes: p.MaxBytes}
		if len(p.Stages) > 0 {
			if err := json.Unmarshal(p.Stages, &fp.Stages); err != nil {
				return nil, errcode.New(errcode.InvalidRequest, "fetch for another broker: %w", err)
			}
		}
		req.Partitions = append(req.Partitions, fp)
	}
	resp, err := r.fetch(ctx, req)
	if err != nil {
		return nil, err
	}
	answer := fetchedAnswer(resp, identify)
	context.AfterFunc(ctx, resp.Release) // when it is sent, or nobody waits for it
	return answer, nil
}

// fetchedAnswer has the batches without a copy if they are all of one partition.
func fetchedAnswer(resp *FetchResponse, identify bool) []byte {
	var answer peerapi.Fetched
	var batches []byte
	total, several := 0, false
	for i := range resp.Partitions {
		p := &resp.Partitions[i]
		several = several || total > 0 && len(p.Batches) > 0
		if total += len(p.Batches); len(p.Batches) > 0 {
			batches = p.Batches
		}
		answer.Partitions = append(answer.Partitions, peerapi.FetchedPartition{
			HighWatermark: p.HighWatermark, LogStartOffset: p.LogStartOffset, NextOffset: p.NextOffset, Bytes: len(p.Batches), Error: p.Err,
		})
	}
	if several {
		batches = make([]byte, 0, total+64*len(resp.Partitions))
		for i := range resp.Partitions {
			batches = append(batches, resp.Partitions[i].Batches...)
		}
	}
	if identify {
		epochs := shape.Convert(resp.Partitions, func(p FetchedPartition) peerapi.LogEpoch {
			return peerapi.LogEpoch{TopicID: p.topicID, LeaderEpoch: p.leaderEpoch}
		})
		return peerapi.AppendAnswer(batches, &peerapi.FetchedEpochs{Fetched: answer, Epochs: epochs})
	}
	return peerapi.AppendAnswer(batches, &answer)
}
