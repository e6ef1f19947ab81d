package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// schemasSince is the first version with a schema registry and LogAppendTime.
const schemasSince = 8

// storeSchemas is storeSecured for those features; schemas_test.go in the parent package checks the result.
func storeSchemas(ctx context.Context, b *launch.Broker, name string) error {
	topic := name + "-typed"
	registry, err := sr.NewClient(sr.URLs(b.URL))
	if err != nil {
		return err
	}
	id, err := registry.RegisterSchema(ctx, topic+"-value", sr.Schema{Schema: `{"type":"string","doc":"` + name + `"}`}, -1, -1)
	if err != nil {
		return err
	}
	return errors.Join(
		createByKafka(ctx, b.Kafka, topic, map[string]string{
			"retention.ms": "-1", "value.schema.subject": topic + "-value", "message.timestamp.type": "LogAppendTime",
		}),
		write(ctx, b.Client, topic, nil, []byte{0, 0, 0, 0, byte(id), 2, 'a'}),
		errorOf(b.Client.PutView(ctx, topic+"-view", topic, []client.Stage{{Module: "same", Decode: true}})),
	)
}

func createByKafka(ctx context.Context, address, topic string, config map[string]string) error {
	k, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer k.Close()
	spec := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}
	for key, value := range config {
		spec.Configs = append(spec.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	resp, err := (&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{spec}}).RequestWith(ctx, k)
	if err == nil && resp.Topics[0].ErrorCode != 0 {
		err = fmt.Errorf("create topic %s: error %d", topic, resp.Topics[0].ErrorCode)
	}
	return err
}
