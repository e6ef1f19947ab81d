package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/core/api"
)

//go:embed mirror/pom.xml
var mirrorPOM []byte

// connectJVM has the heap and the collector of connect-mirror-maker.sh and connect-standalone.sh.
var connectJVM = []string{
	"-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	"-XX:+ExplicitGCInvokesConcurrent", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
}

// copier copies one topic from Kafka to a target.
type copier struct {
	name   string
	topic  topic
	pid    int   // of the process that copies
	others []int // of the target's brokers, if they are other processes
	target *kafka
}

// startLink creates a topic at the source, and links it to a Wasmill topic with a flush setting.
func startLink(ctx context.Context, w *wasmill, source *kafka, flush string) (c copier, err error) {
	t := topic{name: "linked-" + flush, partitions: linkPartitions}
	c = copier{name: "Wasmill link, " + flush + ", exactly once", topic: t, pid: w.Pid()}
	if err := source.create(ctx, t); err != nil {
		return c, err
	}
	spec := api.LinkSpec{From: api.KafkaConnection{Brokers: []string{source.nodes[0].Address}}, Topics: []string{t.name}}
	if _, err := w.Client.Links().Put(ctx, flush, spec); err != nil {
		return c, err
	}
	if _, err := w.Client.AlterTopic(ctx, t.name, api.TopicChange{Config: map[string]*string{"flush": &flush}}); err != nil {
		return c, err
	}
	c.target, err = kafkaAt(w.Kafka)
	return c, err
}

// startMirrorMaker mirrors a topic to a second Kafka broker, with one task per partition and large batches.
func startMirrorMaker(ctx context.Context, dir string, source *kafka, t topic) (_ copier, stop func() error, _ error) {
	java, err := thirdparty.Need("java", "JDK 25")
	jars := filepath.Join(source.tools, "mirror-maker-"+thirdparty.KafkaVersion)
	if err = errors.Join(err, thirdparty.InstallJars(ctx, jars, mirrorPOM), os.Mkdir(dir, 0o700)); err != nil {
		return copier{}, nil, err
	}
	started, err := startKafka(ctx, dir, source.tools, 1)
	if err != nil {
		return copier{}, nil, err
	}
	target, properties := started.(*kafka), filepath.Join(dir, "mm2.properties")
	settings := []string{
		"clusters = old, new", "old.bootstrap.servers = " + source.nodes[0].Address, "new.bootstrap.servers = " + target.nodes[0].Address,
		"old->new.enabled = true", "old->new.topics = " + t.name, "tasks.max = " + strconv.Itoa(t.partitions),
		"replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
		"emit.heartbeats.enabled = false", "emit.checkpoints.enabled = false", "sync.topic.acls.enabled = false",
		"new.producer.batch.size = 524288", "new.producer.linger.ms = 5",
		"old.consumer.max.poll.records = 5000", "old.consumer.receive.buffer.bytes = -1", "new.producer.send.buffer.bytes = -1",
		"new.session.timeout.ms = 60000", "new.request.timeout.ms = 120000", // it is stopped while a backlog is written
		"new.offset.storage.partitions = 1", "new.status.storage.partitions = 1",
	}
	for _, internal := range []string{"", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."} {
		settings = append(settings, internal+"replication.factor = 1")
	}
	var maker *thirdparty.Server
	if err = os.WriteFile(properties, []byte(strings.Join(settings, "\n")), 0o600); err == nil {
		maker, err = thirdparty.Spawn(ctx, filepath.Join(dir, "mirror-maker"), java, append(connectJVM[:len(connectJVM):len(connectJVM)],
			"-cp", filepath.Join(jars, "*"), "org.apache.kafka.connect.mirror.MirrorMaker", properties, "--clusters", "new")...)
	}
	if err != nil {
		return copier{}, nil, errors.Join(err, target.stop())
	}
	return copier{
		name:  fmt.Sprintf("MirrorMaker %s to %s, no fsync, at least once", thirdparty.KafkaVersion, target.name()),
		topic: t, pid: maker.Pid(), others: target.pids(t), target: target,
	}, func() error { return errors.Join(maker.Stop(), target.stop()) }, nil
}
