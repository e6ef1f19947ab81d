// Command kafkago drives segmentio/kafka-go. clients_test.go describes the commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

// dialer has a client id that does not name the library.
var dialer = &kafka.Dialer{ClientID: "driver", Timeout: 10 * time.Second}

func main() {
	servers := strings.Split(os.Args[2], ",")
	switch os.Args[1] {
	case "produce":
		produce(servers, os.Args[3])
	case "consume":
		consume(servers, os.Args[3], os.Args[5:])
	case "load":
		load(servers[0], os.Args[3])
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func produce(servers []string, topic string) {
	writer := &kafka.Writer{
		Addr: kafka.TCP(servers...), Topic: topic, Balancer: &kafka.Hash{}, RequiredAcks: kafka.RequireAll,
		Compression: kafka.Lz4, MaxAttempts: 200, BatchTimeout: 10 * time.Millisecond, ErrorLogger: log.Default(),
	}
	var pending []kafka.Message
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		key, value, isRecord := strings.Cut(lines.Text(), " ")
		if isRecord {
			pending = append(pending, kafka.Message{Key: []byte(key), Value: []byte(value)})
			continue
		}
		check(writer.WriteMessages(context.Background(), pending...))
		pending = nil
		fmt.Println(key)
	}
	check(writer.Close())
}

func consume(servers []string, group string, topics []string) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: servers, GroupID: group, GroupTopics: topics, Dialer: dialer, MaxWait: time.Second, MaxAttempts: 200,
		CommitInterval: 200 * time.Millisecond, JoinGroupBackoff: time.Second, ErrorLogger: log.Default(),
	})
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		check(err)
		stop()
	}()
	for ctx.Err() == nil {
		if m, err := reader.ReadMessage(ctx); err == nil {
			fmt.Println(m.Topic, m.Partition, m.Offset, string(m.Value))
		} else {
			log.Print(err)
		}
	}
	check(reader.Close())
}

// load uses the connection API, which unlike the Reader shows its position.
func load(server, topic string) {
	conn, err := dialer.DialLeader(context.Background(), "tcp", server, topic, 0)
	check(err)
	at, end, err := conn.ReadOffsets()
	check(err)
	for value := make([]byte, 1<<10); at < end; {
		batch := conn.ReadBatch(1, 1<<20)
		for n, err := batch.Read(value); err == nil; n, err = batch.Read(value) {
			fmt.Println(string(value[:n]))
		}
		check(batch.Close())
		at = batch.Offset()
	}
}
