// Produces a value and prints the records of the topic. Arguments: SERVER TOPIC VALUE.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, topic := context.Background(), os.Args[2]
	c, err := client.New(client.Options{Server: os.Args[1]})
	check(err)
	producer, err := client.NewProducer(ctx, c, client.ProducerOptions{Topic: topic})
	check(err)
	_, err = producer.SendSync(ctx, client.Record{Value: []byte(os.Args[3])})
	check(err)
	check(producer.Close(ctx))
	consumer, err := client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: topic, End: client.Latest})
	check(err)
	for r, err := range consumer.Records(ctx) {
		check(err)
		fmt.Printf("%s\n", r.Value)
	}
}
