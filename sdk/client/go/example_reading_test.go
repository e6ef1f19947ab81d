package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// SendSync waits for each record, Records reads in a loop, and Seek goes back.
func ExampleConsumer_Records() {
	server, stop := broker()
	defer stop()
	ctx := context.Background()
	c := must(client.New(client.Options{Server: server}))
	defer c.Close()
	must(c.CreateTopic(ctx, client.TopicSpec{Name: "orders"}))

	p := must(client.NewProducer(ctx, c, client.ProducerOptions{Topic: "orders", Codec: client.CodecZstd, Linger: -1}))
	defer p.Close(ctx)
	for _, value := range []string{"tea", "milk"} {
		fmt.Println("written at", must(p.SendSync(ctx, client.Record{Value: []byte(value)})).Offset)
	}

	k := must(client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: "orders", End: client.Latest}))
	for r, err := range k.Records(ctx) {
		fmt.Printf("read %s\n", must(r, err).Value)
	}
	if err := k.Seek(0, "1"); err != nil {
		log.Fatal(err)
	}
	for r, err := range k.Records(ctx) {
		fmt.Printf("again %s\n", must(r, err).Value)
	}
	// Output:
	// written at 0
	// written at 1
	// read tea
	// read milk
	// again milk
}

// Any number of processes can work on one queue.
func ExampleClient_Work() {
	ctx := context.Background()
	c := must(client.New(client.Options{}))
	defer c.Close()
	must(c.PutQueue(ctx, "mailer", client.QueueSpec{Topic: "mails", MaxDeliveries: 3, DeadLetterTopic: "mails-failed"}))
	log.Print(c.Work(ctx, "mailer", client.WorkOptions{RetryDelay: time.Minute}, func(d *client.Delivery) error {
		_, err := fmt.Printf("attempt %d: %s\n", d.Deliveries, d.Value)
		return err
	}))
}
