// This program uses the documented calls of the Go client. It must keep compiling without changes.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	ctx, policy, wasm := context.Background(), "skip", wasmtest.Identity()
	c := must(client.New(client.Options{Server: os.Args[1]}))
	must(c.CreateTopic(ctx, client.TopicSpec{Name: "orders", Partitions: 1}))
	must(c.PutModule(ctx, "identity", wasm))
	policy = must(c.SetPipeline(ctx, "orders", []client.Stage{{Module: "identity", OnError: policy}})).Stages[0].OnError
	fmt.Println("policy", policy)

	records := []client.JSONRecord{client.NewJSONRecord(nil, []byte("trial"))}
	trial := must(c.DryRunModule(ctx, "identity", 0, client.DryRun{OnError: policy, Records: records}))
	fmt.Printf("dry run %s\n", trial.Verdicts[0].Outputs[0].Value)

	p := must(client.NewProducer(ctx, c, client.ProducerOptions{Topic: "orders"}))
	must(0, errors.Join(p.Send(ctx, record.Record{Value: []byte("first")}, nil), p.Close(ctx)))
	consumer := must(client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: "orders"}))
	must(consumer.Poll(ctx, func(r *client.ConsumedRecord) error {
		fmt.Printf("consumed %d %s\n", r.Offset, r.Value)
		return nil
	}))
	fetched := must(c.Fetch(ctx, client.FetchRequest{Partitions: []client.FetchFrom{{Topic: "orders"}}})).Partitions[0]
	fmt.Println("fetched", fetched.Topic, fetched.NextOffset)
}
