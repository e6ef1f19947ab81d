package wire

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// The files of a process in /proc refuse sendfile with EINVAL.
func TestFileIsCopiedWhereSendfileIsRefused(t *testing.T) {
	const name = "/proc/self/cmdline"
	want, readErr := os.ReadFile(name)
	file, openErr := os.Open(name)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err := cmp.Or(readErr, openErr, err); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	sender := (&socket{raw: server, stream: server, stall: time.Minute}).fileWriter().(*fileSender)
	size := int64(len(want))
	if err := sender.SendFile(file, 1, size-1); err != nil {
		t.Error(err)
	}
	if err := sender.SendFile(file, size, 1); !errors.Is(err, io.EOF) {
		t.Errorf("a range beyond the end: %v", err)
	}
	server.Close()
	if got, err := io.ReadAll(client); string(got) != string(want[1:]) || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want[1:])
	}
}
