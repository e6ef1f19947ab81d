package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	tableTopic, joinedTopic = "customers", "orders"
	tablePartitions         = 4
	// tableLimit ends the wait for a row that never becomes visible.
	tableLimit = 10 * time.Minute
)

// tableMemory measures the resident memory of a broker that holds a table, and looks up each of its keys.
func tableMemory(ctx context.Context, r *runner) (err error) {
	if r.tableRows < 1 {
		return errors.New("-table-rows must be at least 1")
	}
	p, err := r.start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	order := rand.New(rand.NewPCG(1, 1)).Perm(r.tableRows)
	fmt.Printf("\n%d keys.\n\n| after | seconds | resident, MiB | peak so far, MiB |\n|---|---|---|---|\n", r.tableRows)
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"writing the topic", func() error {
			if err := p.createTable(ctx); err != nil {
				return err
			}
			return p.sendAll(ctx, tableTopic, r.tableRows, customer)
		}},
		{"loading the table", func() error {
			if err := p.joinWithTable(ctx); err != nil {
				return err
			}
			return p.awaitRow(ctx, r.tableRows-1)
		}},
		{"looking up every key", func() error {
			return p.sendAll(ctx, joinedTopic, r.tableRows, func(i int) client.Record { return orderOf(order[i]) })
		}},
	} {
		began := time.Now()
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		resident, err := p.residentMB()
		if err != nil {
			return err
		}
		peak, err := p.peakMB()
		if err != nil {
			return err
		}
		fmt.Printf("| %s | %.1f | %.0f | %.0f |\n", step.name, time.Since(began).Seconds(), resident, peak)
	}
	return nil
}

// tableFreshness measures the time from sending a new row to the acknowledgment of the first record that is joined with
// it. The table's partitions are spread over two brokers, so that the stage's copy follows local and remote leaders.
func tableFreshness(ctx context.Context, r *runner) (err error) {
	const changes = 200
	p, err := r.start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	other, err := r.start(ctx, "--join", p.Address())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, other.stop()) }()
	if err := p.createTable(ctx); err != nil {
		return err
	}
	if err := p.joinWithTable(ctx); err != nil {
		return err
	}
	rows, err := client.NewProducer(ctx, p.Client, client.ProducerOptions{Topic: tableTopic, Linger: -1})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close(ctx)) }()
	var delays []time.Duration
	for id := range changes + 1 {
		time.Sleep(rand.N(100 * time.Millisecond)) // changes must not fall in step with a polling interval
		began := time.Now()
		if _, err := rows.SendSync(ctx, customer(id)); err != nil {
			return err
		}
		if err := p.awaitRow(ctx, id); err != nil {
			return err
		}
		if id > 0 { // the first change includes loading the table
			delays = append(delays, time.Since(began))
		}
	}
	slices.Sort(delays)
	ms := func(i int) float64 { return delays[i].Seconds() * 1e3 }
	fmt.Printf("\n| changes | p50, ms | p99, ms | maximum, ms |\n|---|---|---|---|\n| %d | %.1f | %.1f | %.1f |\n",
		changes, ms(changes/2), ms(changes*99/100-1), ms(changes-1))
	return nil
}

// customer is a row of about 55 bytes.
func customer(id int) client.Record {
	value := fmt.Appendf(nil, `{"name":"Customer %d","tier":"gold","country":"fr"}`, id)
	return client.Record{Key: strconv.AppendInt(nil, int64(id), 10), Value: value}
}

func orderOf(customerID int) client.Record {
	return client.Record{Value: fmt.Appendf(nil, `{"customer_id":%d}`, customerID)}
}

func (p *process) createTable(ctx context.Context) error {
	_, err := p.Client.CreateTopic(ctx, client.TopicSpec{
		Name: tableTopic, Partitions: tablePartitions, Replication: 1, Config: map[string]string{"cleanup.policy": "compact"},
	})
	return err
}

// joinWithTable creates a topic that rejects orders without a customer.
func (p *process) joinWithTable(ctx context.Context) error {
	wasm, err := plugins.Module("lookup")
	if err != nil {
		return err
	}
	if _, err := p.Client.PutModule(ctx, "lookup", wasm); err != nil {
		return err
	}
	if err := p.topic(ctx, joinedTopic, 1, "relaxed"); err != nil {
		return err
	}
	config := json.RawMessage(`{"table":"` + tableTopic + `","key":"value.customer_id","into":"customer","missing":"reject"}`)
	_, err = p.Client.SetPipeline(ctx, joinedTopic, []client.Stage{{Module: "lookup", Config: config}})
	return err
}

// sendAll fails if a record is rejected.
func (p *process) sendAll(ctx context.Context, topic string, count int, record func(int) client.Record) error {
	producer, err := client.NewProducer(ctx, p.Client, client.ProducerOptions{Topic: topic})
	if err != nil {
		return err
	}
	for i := 0; i < count && err == nil; i++ {
		err = producer.Send(ctx, record(i), nil)
	}
	return errors.Join(err, producer.Close(ctx))
}

// awaitRow produces an order for a customer until the pipeline accepts it.
func (p *process) awaitRow(ctx context.Context, id int) error {
	ctx, cancel := context.WithTimeout(ctx, tableLimit)
	defer cancel()
	for {
		result, err := p.Client.ProduceValue(ctx, joinedTopic, client.Value{Value: orderOf(id).Value})
		var refusal *client.Error
		switch {
		case err == nil:
			return result.Err()
		case !errors.As(err, &refusal) || !refusal.Retriable && !client.IsCode(err, errcode.InvalidRecord):
			return fmt.Errorf("wait for row %d: %w", id, err)
		}
		time.Sleep(time.Millisecond)
	}
}
