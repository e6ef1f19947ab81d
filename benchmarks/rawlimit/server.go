package rawlimit

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
)

// Command is the first argument of the process at the other end. A program that measures hands those behind it to Child.
const Command = "raw-limit"

// job is what the other end is told.
type job struct {
	Options
	Fetch bool
}

// Child is the other end. It says where it listens, serves until its standard input ends, and returns its exit code.
func Child(args []string) int {
	if err := serve(args); err != nil {
		fmt.Fprintln(os.Stderr, "raw limit:", err)
		return 1
	}
	return 0
}

func serve(args []string) (err error) {
	var j job
	if len(args) != 1 {
		return fmt.Errorf("%d arguments in the place of one", len(args))
	}
	if err := json.Unmarshal([]byte(args[0]), &j); err != nil {
		return err
	}
	f, err := preparedFile(j.Options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer ln.Close()
	go accept(ln, f, j)
	fmt.Println(ln.Addr())
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// accept serves connections until the process ends. What breaks one is seen at its other end.
func accept(ln net.Listener, f *os.File, j job) {
	var at atomic.Int64
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			if j.Fetch {
				_ = copyOut(c, f.Name(), j.Check)
			} else {
				_ = copyIn(c, f, &at, j.Options)
			}
		}()
	}
}

// preparedFile makes the file with every page written and on disk, as a recycled segment has.
func preparedFile(o Options) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(o.Dir, "rawlimit"), os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	block := make([]byte, 1<<20)
	for off := int64(0); !o.Fresh && off < o.FileBytes && err == nil; off += int64(len(block)) {
		_, err = f.WriteAt(block, off)
	}
	if err = errors.Join(err, f.Sync()); err != nil {
		return nil, fmt.Errorf("prepare file: %w", errors.Join(err, f.Close()))
	}
	return f, nil
}

func copyIn(c net.Conn, f *os.File, at *atomic.Int64, o Options) error {
	var head [4]byte
	buf := make([]byte, o.BatchBytes)
	slots := o.FileBytes / int64(o.BatchBytes)
	for {
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return err
		}
		body := buf[:binary.LittleEndian.Uint32(head[:])]
		if _, err := io.ReadFull(c, body); err != nil {
			return err
		}
		slot := (at.Add(1) - 1) % slots
		if _, err := f.WriteAt(body, slot*int64(o.BatchBytes)); err != nil {
			return err
		}
		if o.Sync {
			if err := syncData(f); err != nil {
				return err
			}
		}
		if _, err := c.Write(head[:1]); err != nil {
			return err
		}
	}
}

func copyOut(c net.Conn, name string, check bool) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	send := io.Copy
	if check {
		send = copyChecked
	}
	for {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if _, err := send(c, f); err != nil {
			return err
		}
	}
}

// copyChecked is io.Copy by way of the process's memory, where the checksum of every piece is computed.
func copyChecked(dst io.Writer, src io.Reader) (int64, error) {
	buf, table := make([]byte, 1<<20), crc32.MakeTable(crc32.Castagnoli)
	for sent := int64(0); ; sent += int64(len(buf)) {
		if _, err := io.ReadFull(src, buf); errors.Is(err, io.EOF) { // the file's size is a multiple of the buffer's
			return sent, nil
		} else if err != nil {
			return sent, err
		}
		_ = crc32.Checksum(buf, table)
		if _, err := dst.Write(buf); err != nil {
			return sent, err
		}
	}
}
