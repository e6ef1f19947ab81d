// Package rawlimit measures what the machine gives without a broker: bytes over loopback TCP into a
// file and back, with the same sizes, connections and durability as a workload. The two ends are processes of
// their own, as a broker and its clients are: within one process the bytes stay on one processor, and two to three
// times as many pass. A broker's figures mean something only as a ratio to these, taken in the same run.
package rawlimit

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// Options describe a run.
type Options struct {
	Dir         string        // where the file is made; it is removed afterwards
	BatchBytes  int           // one request
	Connections int           // each sends its next request when the last one is answered
	Duration    time.Duration // of the measurement
	FileBytes   int64         // the file is written round and round; its pages were all written before
	Fresh       bool          // they were not: the file grows, as the log of a new replica does
	Sync        bool          // fdatasync before every answer
	Check       bool          // what is fetched is read and its checksum computed before it is sent,
}

// Result is what a run did.
type Result struct {
	Bytes   int64
	Batches int64
	Elapsed time.Duration
}

// BytesPerSecond is the rate.
func (r Result) BytesPerSecond() float64 { return float64(r.Bytes) / r.Elapsed.Seconds() }

// Produce sends requests to a process that copies them into a preallocated file: it reads a length and a body,
// writes the body at the next place, and answers with one byte.
func Produce(ctx context.Context, o Options) (Result, error) { return run(ctx, job{o, false}, send) }

// Fetch receives the file from a process that sends it as fast as the system can (sendfile, unless it is to be checked),
// again and again.
func Fetch(ctx context.Context, o Options) (Result, error) { return run(ctx, job{o, true}, receive) }

// run has the other end started, drives every connection for the duration, and adds up what they did.
func run(ctx context.Context, j job, drive func(net.Conn, Options, <-chan struct{}) (Result, error)) (total Result, err error) {
	address, stopServer, err := startServer(ctx, j)
	if err != nil {
		return Result{}, fmt.Errorf("raw limit: %w", err)
	}
	defer func() { err = errors.Join(err, stopServer()) }()
	conns := make([]net.Conn, j.Connections)
	for i := range conns {
		if conns[i], err = net.Dial("tcp", address); err != nil {
			return Result{}, fmt.Errorf("raw limit: %w", err)
		}
		defer conns[i].Close()
	}
	results, errs := make([]Result, len(conns)), make([]error, len(conns))
	stop := make(chan struct{})
	var wg sync.WaitGroup
	start := time.Now()
	for i, c := range conns {
		wg.Go(func() { results[i], errs[i] = drive(c, j.Options, stop) })
	}
	select {
	case <-time.After(j.Duration):
	case <-ctx.Done():
	}
	close(stop)
	total.Elapsed = time.Since(start)
	wg.Wait()
	for _, r := range results {
		total.Bytes += r.Bytes
		total.Batches += r.Batches
	}
	return total, errors.Join(errs...)
}

// startServer runs this program as the other end, and returns its address and what ends it.
func startServer(ctx context.Context, j job) (address string, stop func() error, err error) {
	exe, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	argument, err := json.Marshal(j)
	if err != nil {
		return "", nil, err
	}
	cmd := exec.CommandContext(ctx, exe, Command, string(argument))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe() // it ends when this is closed, also by our death
	if err != nil {
		return "", nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	stop = func() error { return errors.Join(in.Close(), cmd.Wait()) }
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("the process at the other end did not start: %w", err), stop())
	}
	return strings.TrimSpace(line), stop, nil
}

func send(c net.Conn, o Options, stop <-chan struct{}) (r Result, err error) {
	msg := make([]byte, 4+o.BatchBytes)
	binary.LittleEndian.PutUint32(msg, uint32(o.BatchBytes))
	var ack [1]byte
	for {
		select {
		case <-stop:
			return r, nil
		default:
		}
		if _, err := c.Write(msg); err != nil {
			return r, err
		}
		if _, err := io.ReadFull(c, ack[:]); err != nil {
			return r, err
		}
		r.Batches++
		r.Bytes += int64(o.BatchBytes)
	}
}

func receive(c net.Conn, _ Options, stop <-chan struct{}) (r Result, err error) {
	buf := make([]byte, 256<<10)
	for {
		select {
		case <-stop:
			return r, nil
		default:
		}
		n, err := c.Read(buf)
		r.Bytes += int64(n)
		if err != nil {
			return r, err
		}
	}
}
