//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const orderSchema = `{"type": "record", "name": "Order", "fields": [
	{"name": "id", "type": "long"}, {"name": "customer", "type": "string"}, {"name": "country", "type": "string"},
	{"name": "amount", "type": "double"}, {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
	{"name": "note", "type": ["null", "string"]},
	{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
		{"name": "sku", "type": "string"}, {"name": "quantity", "type": "int"}]}}}]}`

// order returns a record of about 100 bytes. Its schema has id 1.
func order(random *rand.Rand, id int) record.Record {
	at, customer := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()+int64(id), fmt.Sprint("customer-", random.IntN(100_000))
	b := []byte{0, 0, 0, 0, 1}
	long := func(v int64) { b = binary.AppendVarint(b, v) }
	text := func(s string) { long(int64(len(s))); b = append(b, s...) }
	long(int64(id))
	text(customer)
	text([]string{"BR", "DE", "FR", "IN", "JP", "US"}[random.IntN(6)])
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(random.IntN(100_000))/100))
	long(at)
	if long(int64(id % 2)); id%2 == 1 {
		text(fmt.Sprintf("leave the parcel at the door; reference %016x", random.Uint64()))
	}
	items := 1 + random.Int64N(3)
	long(items)
	for range items {
		text(fmt.Sprint("sku-", random.IntN(5000)))
		long(1 + random.Int64N(5))
	}
	long(0)
	return record.Record{Timestamp: at, Key: []byte(customer), Value: b}
}

func (b *bench) register(ctx context.Context) error {
	body, err := json.Marshal(map[string]string{"schema": orderSchema})
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, b.broker.URL+"/subjects/orders-value/versions", bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("register the schema: %s", res.Status)
	}
	return nil
}

// fill writes the backlog.
func (b *bench) fill(ctx context.Context) error {
	if err := b.register(ctx); err != nil {
		return err
	}
	spec := client.TopicSpec{Name: topic, Partitions: int32(b.partitions), Config: map[string]string{"retention.ms": "-1"}}
	if _, err := b.broker.Client.CreateTopic(ctx, spec); err != nil {
		return err
	}
	const batchRecords = 1000
	var builder record.Builder
	random := rand.New(rand.NewPCG(1, 2))
	for first := 0; first < b.records; first += batchRecords {
		builder.Reset(record.BuilderOptions{})
		for id := first; id < min(first+batchRecords, b.records); id++ {
			builder.Append(order(random, id))
		}
		batch, err := builder.Build(nil)
		if err != nil {
			return err
		}
		result, err := b.broker.Client.ProduceBatches(ctx, topic, int32(first/batchRecords%b.partitions), batch)
		if err == nil {
			err = result.Err()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
