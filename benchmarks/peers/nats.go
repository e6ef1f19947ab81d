package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

const natsVersion = "v2.15.2"

// installNATS builds nats-server, once, and returns its path.
func installNATS(ctx context.Context, tools string) (string, error) {
	dir := filepath.Join(tools, "nats-server-"+natsVersion)
	return filepath.Join(dir, "nats-server"), thirdparty.Install(dir, func(part string) error {
		cmd := exec.CommandContext(ctx, "go", "install", "github.com/nats-io/nats-server/v2@"+natsVersion)
		cmd.Env = append(os.Environ(), "GOBIN="+part)
		return thirdparty.Run(cmd)
	})
}

// natsPeer is two clusters, as a server and not a stream says when data is synced: one by its defaults, every two
// minutes, the other before each acknowledgement.
type natsPeer struct {
	relaxed, synced *natsCluster
}

// natsCluster is one server, or several that keep copies.
type natsCluster struct {
	servers []*thirdparty.Server // named 1, 2 ...
	conn    *nats.Conn
	js      jetstream.JetStream
}

func startNATS(ctx context.Context, dir, tools string, brokers int) (peer, error) {
	binary, err := installNATS(ctx, tools)
	if err != nil {
		return nil, err
	}
	var n natsPeer
	if n.relaxed, err = startNATSCluster(ctx, filepath.Join(dir, "nats-relaxed"), binary, "", brokers); err != nil {
		return nil, err
	}
	n.synced, err = startNATSCluster(ctx, filepath.Join(dir, "nats-synced"), binary, "sync_interval: always", brokers)
	return &n, err
}

func startNATSCluster(ctx context.Context, data, binary, setting string, brokers int) (*natsCluster, error) {
	routes, err := thirdparty.FreeAddresses(brokers)
	if err != nil {
		return nil, err
	}
	c := &natsCluster{}
	for n := range brokers {
		address, err := thirdparty.FreeAddress()
		if err != nil {
			return nil, err
		}
		own := fmt.Sprintf("%s-%d", data, n+1)
		config := fmt.Sprintf("server_name: %q\nlisten: %q\njetstream {\n store_dir: %q\n max_file: 100G\n %s\n}\n", strconv.Itoa(n+1), address, own, setting)
		if brokers > 1 {
			config += fmt.Sprintf("cluster {\n name: %q\n listen: %q\n routes: [\"nats://%s\"]\n}\n", filepath.Base(data), routes[n], strings.Join(routes, `", "nats://`))
		}
		if err := os.WriteFile(own+".conf", []byte(config), 0o600); err != nil {
			return nil, err
		}
		s, err := thirdparty.Serve(ctx, own, address, binary, "-c", own+".conf")
		if err != nil {
			return nil, errors.Join(err, thirdparty.StopAll(c.servers))
		}
		c.servers = append(c.servers, s)
	}
	if c.conn, err = nats.Connect(c.servers[0].Address); err != nil {
		return nil, err
	}
	c.js, err = jetstream.New(c.conn)
	return c, err
}

// leader is the address of the server that leads a stream.
func (c *natsCluster) leader(ctx context.Context, stream string) (string, error) {
	s, err := c.js.Stream(ctx, stream)
	if err != nil {
		return "", err
	}
	if info := s.CachedInfo().Cluster; info != nil {
		if n, err := strconv.Atoi(info.Leader); err == nil {
			return c.servers[n-1].Address, nil
		}
	}
	return c.servers[0].Address, nil
}

func (n *natsPeer) of(t topic) *natsCluster {
	if t.sync {
		return n.synced
	}
	return n.relaxed
}

func (n *natsPeer) name() string { return "NATS " + natsVersion[1:] }

func (n *natsPeer) pids(t topic) (pids []int) {
	for _, s := range n.of(t).servers {
		pids = append(pids, s.Pid())
	}
	return pids
}

func (n *natsPeer) stop() error {
	n.relaxed.conn.Close()
	n.synced.conn.Close()
	return errors.Join(thirdparty.StopAll(n.relaxed.servers), thirdparty.StopAll(n.synced.servers))
}

// subject is that of a partition, which is a stream of its own: both are one ordered log.
func subject(t topic, partition int) string { return t.name + "-" + strconv.Itoa(partition) }

func (n *natsPeer) create(ctx context.Context, t topic) error {
	for p := range t.partitions {
		s := subject(t, p)
		c := n.of(t)
		config := jetstream.StreamConfig{Name: s, Subjects: []string{s}, Replicas: len(c.servers)}
		_, err := c.js.CreateStream(ctx, config)
		for err != nil && len(c.servers) > 1 && ctx.Err() == nil { // the cluster has no leader yet
			time.Sleep(100 * time.Millisecond)
			_, err = c.js.CreateStream(ctx, config)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *natsPeer) remove(ctx context.Context, t topic) error {
	for p := range t.partitions {
		if err := n.of(t).js.DeleteStream(ctx, subject(t, p)); err != nil {
			return err
		}
	}
	return nil
}

func (n *natsPeer) producer(ctx context.Context, t topic, partition int, done func(error)) (producer, error) {
	address, err := n.of(t).leader(ctx, subject(t, partition))
	if err != nil {
		return nil, err
	}
	conn, err := nats.Connect(address)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn,
		jetstream.WithPublishAsyncAckHandler(func(jetstream.JetStream, *nats.Msg, *jetstream.PubAck) { done(nil) }),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { done(err) }))
	return &natsProducer{conn, js, subject(t, partition)}, err
}

type natsProducer struct {
	conn    *nats.Conn
	js      jetstream.JetStream
	subject string
}

func (p *natsProducer) send(_ context.Context, value []byte) error {
	_, err := p.js.PublishMsgAsync(&nats.Msg{Subject: p.subject, Data: value}, jetstream.WithStallWait(time.Minute))
	return err
}

func (p *natsProducer) close(ctx context.Context) error {
	defer p.conn.Close()
	select {
	case <-p.js.PublishAsyncComplete():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (n *natsPeer) consume(ctx context.Context, t topic, partition int, each func([]byte) bool) error {
	address, err := n.of(t).leader(ctx, subject(t, partition))
	if err != nil {
		return err
	}
	conn, err := nats.Connect(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	stream, err := js.Stream(ctx, subject(t, partition))
	if err != nil {
		return err
	}
	consumer, err := stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	messages, err := consumer.Messages(jetstream.PullMaxMessages(4096))
	if err != nil {
		return err
	}
	defer messages.Stop()
	for range stream.CachedInfo().State.Msgs {
		m, err := messages.Next(jetstream.NextContext(ctx))
		if err != nil {
			return err
		}
		if !each(m.Data()) {
			break
		}
	}
	return nil
}
