package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

type wasmill struct {
	*launch.Broker                // the first
	cluster        launch.Cluster // Brokers is indexed by id - 1
	data           string
}

func startWasmill(ctx context.Context, dir, binary string, brokers int, flags ...string) (*wasmill, error) {
	if binary == "" {
		var err error
		if binary, err = launch.Build(ctx, dir); err != nil {
			return nil, err
		}
	}
	w := &wasmill{data: filepath.Join(dir, "wasmill-data")}
	w.cluster.Options = launch.Options{Binary: binary, DataDir: w.data, Args: append([]string{"--log-level", "warn"}, flags...)}
	if err := w.cluster.Grow(ctx, brokers); err != nil {
		return nil, errors.Join(err, w.stop())
	}
	w.Broker = w.cluster.Brokers[0]
	return w, nil
}

func (w *wasmill) name() string { return "Wasmill" }

func (w *wasmill) pids(topic) (pids []int) {
	for _, b := range w.cluster.Brokers {
		pids = append(pids, b.Pid())
	}
	return pids
}

func (w *wasmill) stop() error {
	return errors.Join(w.cluster.StopAll(), os.RemoveAll(w.data))
}

// leader is the address of the broker that leads a partition.
func (w *wasmill) leader(ctx context.Context, t topic, partition int) (string, error) {
	if len(w.cluster.Brokers) == 1 {
		return w.Address(), nil
	}
	info, err := w.Client.Topic(ctx, t.name)
	if err != nil {
		return "", err
	}
	id, err := strconv.Atoi(info.State[partition].Leader)
	if err != nil || id < 1 || id > len(w.cluster.Brokers) {
		return "", fmt.Errorf("%s/%d is led by %q: %w", t.name, partition, info.State[partition].Leader, err)
	}
	return w.cluster.Brokers[id-1].Address(), nil
}

// activeBytes bounds the active segments of a topic on one broker, because a purge does not delete those at once.
const activeBytes = 800 << 20

func (w *wasmill) create(ctx context.Context, t topic) error {
	flush := "relaxed"
	if t.sync {
		flush = "fsync"
	}
	config := map[string]string{"flush": flush}
	if t.compact {
		config["cleanup.policy"] = "compact"
	}
	if segmentBytes := activeBytes / t.partitions; segmentBytes < log.DefaultSegmentBytes {
		config["segment.bytes"] = strconv.Itoa(segmentBytes)
	}
	_, err := w.Client.CreateTopic(ctx, client.TopicSpec{
		Name: t.name, Partitions: int32(t.partitions), Replication: int16(len(w.cluster.Brokers)), Config: config,
	})
	return err
}

func (w *wasmill) purge(ctx context.Context, t topic) error {
	var all errgroup.Group
	all.SetLimit(16)
	for p := range int32(t.partitions) {
		all.Go(func() error {
			_, err := w.Client.DeleteRecords(ctx, t.name, p, client.Latest)
			return err
		})
	}
	return all.Wait()
}

func (w *wasmill) remove(ctx context.Context, t topic) error {
	return w.Client.DeleteTopic(ctx, t.name)
}

// batchesType is the media type of whole record batches.
const batchesType = "application/vnd.wasmill.batches"

func (w *wasmill) writer(ctx context.Context, t topic, partition int, values [][]byte) (exchange, error) {
	batch, err := encode(values)
	if err != nil {
		return nil, err
	}
	address, err := w.leader(ctx, t, partition)
	if err != nil {
		return nil, err
	}
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	head := fmt.Sprintf("POST /v1/topics/%s/records?partition=%d HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n",
		t.name, partition, address, batchesType, len(batch))
	return &httpWriter{wire: c, request: append([]byte(head), batch...), records: len(values), bytes: size(values)}, nil
}

type httpWriter struct {
	wire
	request        []byte
	records, bytes int
	answer         fasthttp.Response
}

func (w *httpWriter) do() (int, int, error) {
	if _, err := w.Write(w.request); err != nil {
		return 0, 0, err
	}
	return w.records, w.bytes, w.read(&w.answer)
}

func (w wire) read(answer *fasthttp.Response) error {
	if err := answer.Read(w.r); err != nil {
		return err
	}
	if answer.StatusCode() != fasthttp.StatusOK {
		return fmt.Errorf("status %d: %s", answer.StatusCode(), answer.Body())
	}
	return nil
}

func (w *wasmill) reader(ctx context.Context, t topic, partition int) (exchange, error) {
	address, err := w.leader(ctx, t, partition)
	if err != nil {
		return nil, err
	}
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return &httpReader{
		wire: c,
		path: fmt.Sprintf("GET /v1/topics/%s/partitions/%d/records?max_bytes=%d&offset=", t.name, partition, fetchBytes),
		rest: fmt.Sprintf(" HTTP/1.1\r\nHost: %s\r\nAccept: %s\r\nWasmill-Verify: crc32c\r\n\r\n", address, batchesType),
		// After a workload with small responses, fasthttp's pool discards large buffers.
		answer: fasthttp.Response{KeepBodyBuffer: true},
	}, nil
}

type httpReader struct {
	wire
	path, rest string
	offset     int64
	request    []byte
	answer     fasthttp.Response
}

func (r *httpReader) do() (int, int, error) {
	r.request = fmt.Appendf(r.request[:0], "%s%d%s", r.path, r.offset, r.rest)
	if _, err := r.Write(r.request); err != nil {
		return 0, 0, err
	}
	if err := r.read(&r.answer); err != nil {
		return 0, 0, err
	}
	next, bytes, err := after(r.answer.Body(), r.offset)
	records := int(next - r.offset)
	r.offset = next
	if records == 0 {
		r.offset = 0
	}
	return records, bytes, err
}

func (w *wasmill) producer(ctx context.Context, t topic, _ int, done func(error)) (producer, error) {
	return w.newProducer(ctx, client.ProducerOptions{Topic: t.name}, done)
}

func (w *wasmill) newProducer(ctx context.Context, o client.ProducerOptions, done func(error)) (*wasmillProducer, error) {
	c, err := client.New(client.Options{Server: w.URL})
	if err != nil {
		return nil, err
	}
	p, err := client.NewProducer(ctx, c, o)
	if err != nil {
		return nil, err
	}
	return &wasmillProducer{c, p, func(r client.Report) { done(r.Err) }}, nil
}

type wasmillProducer struct {
	client *client.Client
	*client.Producer
	report func(client.Report)
}

func (p *wasmillProducer) send(ctx context.Context, value []byte) error {
	return p.Send(ctx, record.Record{Value: value}, p.report)
}

func (p *wasmillProducer) close(ctx context.Context) error {
	return errors.Join(p.Close(ctx), p.client.Close())
}

func (w *wasmill) consume(ctx context.Context, t topic, partition int, each func([]byte) bool) error {
	c, err := client.New(client.Options{Server: w.URL})
	if err != nil {
		return err
	}
	defer c.Close()
	consumer, err := client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: t.name, Partitions: []int32{int32(partition)}, End: client.Latest})
	if err != nil {
		return err
	}
	stop := errors.New("enough")
	for err == nil {
		_, err = consumer.Poll(ctx, func(r *client.ConsumedRecord) error {
			if !each(r.Value) {
				return stop
			}
			return nil
		})
	}
	if errors.Is(err, io.EOF) || errors.Is(err, stop) {
		return nil
	}
	return err
}

func size(values [][]byte) (n int) {
	for _, v := range values {
		n += len(v)
	}
	return n
}
