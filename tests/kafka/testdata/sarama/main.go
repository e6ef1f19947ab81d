// Command sarama drives the client of that name. clients_test.go describes the commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Metadata.Retry.Max = 100
	servers := strings.Split(os.Args[2], ",")
	if os.Args[1] == "produce" {
		produce(config, servers, os.Args[3], os.Args[4])
	} else {
		consume(config, servers, os.Args[3], os.Args[5:])
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func produce(config *sarama.Config, servers []string, topic, transactionalID string) {
	config.Net.MaxOpenRequests = 1
	p := &config.Producer
	p.Idempotent, p.RequiredAcks, p.Compression = true, sarama.WaitForAll, sarama.CompressionSnappy
	p.Return.Successes, p.Retry.Max, p.Retry.Backoff = true, 200, 250*time.Millisecond
	p.Transaction.ID, p.Transaction.Timeout, p.Transaction.Retry.Max = transactionalID, 10*time.Minute, 600
	producer, err := sarama.NewAsyncProducer(servers, config)
	check(err)
	var pending sync.WaitGroup
	go func() {
		for range producer.Successes() {
			pending.Done()
		}
	}()
	go func() {
		for err := range producer.Errors() {
			log.Fatal(err)
		}
	}()
	commands := map[string]func() error{
		"begin": producer.BeginTxn, "commit": producer.CommitTxn, "abort": producer.AbortTxn,
		"flush": func() error { pending.Wait(); return nil },
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		key, value, isRecord := strings.Cut(lines.Text(), " ")
		if !isRecord {
			check(commands[key]())
			fmt.Println(key)
			continue
		}
		pending.Add(1)
		producer.Input() <- &sarama.ProducerMessage{
			Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value),
		}
	}
	check(producer.Close())
}

func consume(config *sarama.Config, servers []string, group string, topics []string) {
	config.Consumer.Offsets.Initial, config.Consumer.IsolationLevel = sarama.OffsetOldest, sarama.ReadCommitted
	consumer, err := sarama.NewConsumerGroup(servers, group, config)
	check(err)
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		check(err)
		stop()
	}()
	for ctx.Err() == nil {
		if err := consumer.Consume(ctx, topics, printer{}); err != nil {
			log.Print(err)
		}
	}
	check(consumer.Close())
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		session.MarkMessage(m, "")
		fmt.Println(m.Topic, m.Partition, m.Offset, string(m.Value))
	}
	return nil
}
