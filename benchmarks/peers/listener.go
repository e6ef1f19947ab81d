package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
)

// listener is Wasmill under the load that Kafka gets. Only its topics are managed over HTTP.
type listener struct {
	*kafka
	brokers *wasmill
}

func startListener(ctx context.Context, dir, binary string, brokers int) (peer, error) {
	dir = filepath.Join(dir, "listener")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	w, err := startWasmill(ctx, dir, binary, brokers)
	if err != nil {
		return nil, err
	}
	k := &kafka{}
	var addresses []string
	for _, b := range w.cluster.Brokers {
		k.nodes, addresses = append(k.nodes, &thirdparty.Server{Address: b.Kafka}), append(addresses, b.Kafka)
	}
	k.seeds = kgo.SeedBrokers(addresses...)
	if k.admin, err = kgo.NewClient(k.seeds); err != nil {
		return nil, errors.Join(err, w.stop())
	}
	return listener{k, w}, nil
}

func (l listener) name() string { return "Wasmill (Kafka protocol)" }

func (l listener) pids(t topic) []int { return l.brokers.pids(t) }

func (l listener) create(ctx context.Context, t topic) error {
	if err := l.brokers.create(ctx, t); err != nil {
		return err
	}
	return l.awaitPartitions(ctx, t)
}

func (l listener) remove(ctx context.Context, t topic) error {
	l.admin.PurgeTopicsFromClient(t.name)
	return l.brokers.remove(ctx, t)
}

func (l listener) stop() error {
	l.admin.Close()
	return l.brokers.stop()
}
