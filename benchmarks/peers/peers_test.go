package main

import (
	"bufio"
	"net"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
)

func TestSelected(t *testing.T) {
	for patterns, want := range map[string]int{"": len(workloads), "fetch-1": 1, "single-fsync-*,fetch-*": 5, "fetch-1,fetch-?": 2} {
		got, err := selected(patterns)
		if err != nil || len(got) != want {
			t.Errorf("%q selects %d workloads (%v), want %d", patterns, len(got), err, want)
		}
	}
	for _, patterns := range []string{"nothing", "[", "fetch-1,["} {
		if got, err := selected(patterns); err == nil {
			t.Errorf("%q selects %v", patterns, got)
		}
	}
}

func TestAfterACutBatch(t *testing.T) {
	batch := recordtest.Batch(t, "a", "b", "c")
	batch.SetBaseOffset(7)
	two := append(append([]byte{}, batch...), batch[:len(batch)-1]...)
	if next, whole, err := after(two, 7); err != nil || next != 10 || whole != len(batch) {
		t.Errorf("after a whole batch and a cut one: offset %d, %d bytes; want 10 and %d", next, whole, len(batch))
	}
	if next, whole, err := after(batch[:20], 7); err != nil || next != 7 || whole != 0 {
		t.Errorf("after a cut batch: offset %d, %d bytes; want 7 and 0", next, whole)
	}
	batch[len(batch)-1]++
	if _, _, err := after(batch, 7); err == nil {
		t.Error("a damaged batch is accepted")
	}
}

func TestNATSAcknowledgement(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	defer theirs.Close()
	for _, c := range []struct {
		answer string
		stored bool
	}{
		{"INFO {}\r\nMSG in 1 25\r\n{\"stream\":\"t-0\",\"seq\":12}\r\n", true},
		{"MSG in 1 32\r\n{\"error\":{\"code\":503},\"seq\":0000}\r\n", false},
		{"-ERR 'Unknown Protocol Operation'\r\n", false},
	} {
		w := natsWriter{wire: wire{Conn: ours, r: bufio.NewReader(strings.NewReader(c.answer))}}
		if err := w.acknowledged(); (err == nil) != c.stored {
			t.Errorf("%q: %v", c.answer, err)
		}
	}
}
