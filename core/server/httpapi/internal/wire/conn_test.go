package wire

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// TestDeadlinesHoldAsTheyWereSetLast: whatever was set before, and whichever of them reach the connection.
func TestDeadlinesHoldAsTheyWereSetLast(t *testing.T) {
	const s = time.Second
	for _, set := range [][]time.Duration{{10 * s}, {10 * s, 30 * s}, {30 * s, 10 * s}, {10 * s, 0, 20 * s}, {s, 2 * s, 3 * s, 2 * s}, {s, -s}} {
		synctest.Test(t, func(t *testing.T) {
			inner, other := net.Pipe()
			c := &conn{Conn: inner}
			defer func() {
				if err := errors.Join(c.Close(), other.Close()); err != nil {
					t.Error(err)
				}
			}()
			began := time.Now()
			for _, d := range set {
				at := began.Add(d)
				if d == 0 {
					at = time.Time{}
				}
				if err := c.SetDeadline(at); err != nil {
					t.Fatal(err)
				}
			}
			want := max(0, set[len(set)-1])
			if n, err := c.Read(make([]byte, 1)); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != want {
				t.Errorf("%v: a read gives %d bytes and %v after %v", set, n, err, time.Since(began))
			}
			if n, err := c.Write(make([]byte, 9)); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != want {
				t.Errorf("%v: a write gives %d bytes and %v after %v", set, n, err, time.Since(began))
			}
		})
	}
}

// TestEarlyExpiryIsNotSeen: a read and a write go on when the connection's deadline was an older, earlier one.
func TestEarlyExpiryIsNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, other := net.Pipe()
		c := &conn{Conn: inner}
		for _, d := range []time.Duration{time.Second, time.Minute} {
			if err := c.SetDeadline(time.Now().Add(d)); err != nil {
				t.Fatal(err)
			}
		}
		sent := []byte("a body that its reader takes in pieces")
		go func() {
			defer func() { _ = other.Close() }()
			got := make([]byte, len(sent))
			for i := range got { // one byte in 400 ms: the first deadline expires in the middle
				time.Sleep(400 * time.Millisecond)
				if _, err := other.Read(got[i : i+1]); err != nil {
					return
				}
			}
			time.Sleep(2 * time.Second)
			_, _ = other.Write(got)
		}()
		if n, err := c.Write(sent); n != len(sent) || err != nil {
			t.Errorf("%d of %d bytes written: %v", n, len(sent), err)
		}
		got, err := io.ReadAll(c)
		if !bytes.Equal(got, sent) || err != nil {
			t.Errorf("%q came back: %v", got, err)
		}
	})
}

// TestDeadlineEndsAReadUnderWay: as the end of a stream does, from another goroutine.
func TestDeadlineEndsAReadUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, other := net.Pipe()
		defer func() { _ = other.Close() }()
		c := &conn{Conn: inner}
		if err := c.SetReadDeadline(time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() {
			_, err := c.Read(make([]byte, 1))
			ended <- err
		}()
		synctest.Wait()
		if err := c.SetReadDeadline(time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error(err)
		}
	})
}

// TestJoinedWritesKeepTheirOrder: the first write waits for the second, or for separate.
func TestJoinedWritesKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, other := net.Pipe()
		c := &conn{Conn: inner}
		write := func(text string) {
			p := []byte(text)
			if n, err := c.Write(p); n != len(text) || err != nil {
				t.Errorf("%d bytes of %q written: %v", n, text, err)
			}
			clear(p) // it belongs to the caller again
		}
		c.join()
		write("headers, ") // nobody reads: it would wait for ever if it was sent
		got := make(chan []byte)
		go func() {
			all, _ := io.ReadAll(other)
			got <- all
		}()
		write("body; ")
		write("the next answer; ")
		c.join()
		write("a small one")
		if err := errors.Join(c.separate(), c.separate(), c.Close()); err != nil {
			t.Error(err)
		}
		if all := string(<-got); all != "headers, body; the next answer; a small one" {
			t.Errorf("sent: %q", all)
		}
	})
}
