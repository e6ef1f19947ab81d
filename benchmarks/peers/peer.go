package main

import (
	"bufio"
	"context"
	"net"
)

// topic is what a workload writes to or reads from.
type topic struct {
	name       string
	partitions int
	sync       bool // an acknowledged record is on disk; otherwise the operating system has it
	compact    bool
}

// peer is a broker that runs beside the others.
type peer interface {
	name() string // with the version
	// pids are the processes that serve a topic.
	pids(t topic) []int
	create(ctx context.Context, t topic) error
	remove(ctx context.Context, t topic) error

	// writer is a connection that writes the same values again and again, all in one request.
	writer(ctx context.Context, t topic, partition int, values [][]byte) (exchange, error)
	// reader is a connection that reads a partition from its start, again and again.
	reader(ctx context.Context, t topic, partition int) (exchange, error)
	// producer is the peer's own client, which gathers records into batches.
	producer(ctx context.Context, t topic, partition int, done func(error)) (producer, error)
	// consume hands every record of a partition to the peer's own client, once, until each returns false.
	consume(ctx context.Context, t topic, partition int, each func(value []byte) bool) error

	stop() error
}

// exchange is a connection with one request under way.
type exchange interface {
	// do sends the request and reads the answer. It returns how many records and bytes of values or batches
	// were moved.
	do() (records, bytes int, err error)
	Close() error
}

// producer is a client that takes records one by one. It calls done once for each.
type producer interface {
	send(ctx context.Context, value []byte) error
	// close delivers what is buffered.
	close(ctx context.Context) error
}

// fetchBytes is the most that one fetch returns.
const fetchBytes = 1 << 20

// wire is what the bare connections to all peers have in common: a request is one write of bytes that were
// put together before, an answer is read through one buffer.
type wire struct {
	net.Conn
	r *bufio.Reader
}

func dial(ctx context.Context, address string) (wire, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return wire{}, err
	}
	return wire{Conn: c, r: bufio.NewReaderSize(c, 64<<10)}, nil
}
