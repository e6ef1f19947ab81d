package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// server is a peer's process. It ends with its context at the latest.
type server struct {
	cmd     *exec.Cmd
	address string
	data    string // removed with it
	exited  chan error
}

// spawn starts a command. Its output goes to a file beside its data.
func spawn(ctx context.Context, data, binary string, args ...string) (*server, error) {
	log, err := os.Create(data + ".log")
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s := &server{cmd: exec.CommandContext(ctx, binary, args...), data: data, exited: make(chan error, 1)}
	s.cmd.Stdout, s.cmd.Stderr = log, log
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go func() { s.exited <- s.cmd.Wait() }()
	return s, nil
}

// serve spawns a command and waits until it listens at address.
func serve(ctx context.Context, data, address, binary string, args ...string) (*server, error) {
	s, err := spawn(ctx, data, binary, args...)
	if err != nil {
		return nil, err
	}
	s.address = address
	for {
		c, err := net.Dial("tcp", address)
		if err == nil {
			return s, c.Close()
		}
		select {
		case err := <-s.exited:
			return nil, fmt.Errorf("%s ended at its start, see %s: %w", binary, data+".log", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (s *server) stop() error {
	err := s.cmd.Process.Signal(syscall.SIGTERM)
	<-s.exited // a broker that is told to end may well say that it did not succeed
	return errors.Join(err, os.RemoveAll(s.data), os.Remove(s.data+".log"))
}

// stopAll stops servers at the same time: none is to move its work to another.
func stopAll(servers []*server) error {
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, s := range servers {
		wg.Go(func() { errs[i] = s.stop() })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// freeAddresses are several of them.
func freeAddresses(n int) ([]string, error) {
	list := make([]string, n)
	for i := range list {
		var err error
		if list[i], err = freeAddress(); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// freeAddress is one of this machine where nothing listens.
func freeAddress() (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return ln.Addr().String(), ln.Close()
}
