package main

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaWire is a bare connection to Kafka.
type kafkaWire struct {
	wire
	request []byte
	answer  []byte
}

var kafkaRequests = kmsg.NewRequestFormatter(kmsg.FormatterClientID("peers"))

// call sends the request and returns the answer's body, which is good until the next call.
func (w *kafkaWire) call() ([]byte, error) {
	if _, err := w.Write(w.request); err != nil {
		return nil, err
	}
	// Behind the length: the correlation id and the number of tags, which is 0.
	const header = 4 + 1
	var length [4]byte
	if _, err := io.ReadFull(w.r, length[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint32(length[:]))
	if cap(w.answer) < n {
		w.answer = make([]byte, n+n/4)
	}
	w.answer = w.answer[:n]
	if _, err := io.ReadFull(w.r, w.answer); err != nil || n < header {
		return nil, io.ErrUnexpectedEOF
	}
	return w.answer[header:], nil
}

func (k *kafka) writer(ctx context.Context, t topic, partition int, values [][]byte) (exchange, error) {
	batch, err := encode(values)
	if err != nil {
		return nil, err
	}
	address, err := k.leader(ctx, t, partition)
	if err != nil {
		return nil, err
	}
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 9, -1, 30_000
	rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	rp.Partition, rp.Records = int32(partition), batch
	rt.Topic, rt.Partitions = t.name, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	res := kmsg.NewPtrProduceResponse()
	res.Version = req.Version
	return &kafkaWriter{kafkaWire{wire: c, request: kafkaRequests.AppendRequest(nil, req, 0)}, res, len(values), size(values)}, nil
}

type kafkaWriter struct {
	kafkaWire
	res            *kmsg.ProduceResponse
	records, bytes int
}

func (w *kafkaWriter) do() (int, int, error) {
	body, err := w.call()
	if err == nil {
		err = w.res.ReadFrom(body)
	}
	if err == nil {
		err = kerr.ErrorForCode(w.res.Topics[0].Partitions[0].ErrorCode)
	}
	return w.records, w.bytes, err
}

func (k *kafka) reader(ctx context.Context, t topic, partition int) (exchange, error) {
	address, err := k.leader(ctx, t, partition)
	if err != nil {
		return nil, err
	}
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MinBytes, req.MaxBytes, req.SessionEpoch = 12, 1, fetchBytes, -1
	rt, rp := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	rp.Partition, rp.PartitionMaxBytes = int32(partition), fetchBytes
	rt.Topic, rt.Partitions = t.name, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	res := kmsg.NewPtrFetchResponse()
	res.Version = req.Version
	return &kafkaReader{kafkaWire{wire: c}, req, res}, nil
}

type kafkaReader struct {
	kafkaWire
	req *kmsg.FetchRequest
	res *kmsg.FetchResponse
}

func (r *kafkaReader) do() (int, int, error) {
	offset := &r.req.Topics[0].Partitions[0].FetchOffset
	r.request = kafkaRequests.AppendRequest(r.request[:0], r.req, 0)
	body, err := r.call()
	if err == nil {
		err = r.res.ReadFrom(body)
	}
	if err != nil {
		return 0, 0, err
	}
	p := &r.res.Topics[0].Partitions[0]
	next, bytes, err := after(p.RecordBatches, *offset)
	records := int(next - *offset)
	*offset = next
	if records == 0 {
		*offset = 0
	}
	return records, bytes, errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
}
