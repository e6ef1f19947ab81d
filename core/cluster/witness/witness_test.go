package witness

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

func options(directory string) Options {
	return Options{FS: vfs.NewMem(), File: "/epochs", Override: "/override", Directory: directory, Logger: slog.New(slog.DiscardHandler)}
}

// openWith opens a witness whose file has a content.
func openWith(t *testing.T, o Options, file []byte) *Witness {
	t.Helper()
	if err := vfs.ReplaceFile(o.FS, o.File, file); err != nil {
		t.Fatal(err)
	}
	w, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// TestOnlyCopiesAreStale restarts a broker at random while calls are lost or come late. It is never refused, and a copy is as
// soon as the original has been seen at a later epoch, however long the copy has run alone.
func TestOnlyCopiesAreStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 1))
		other := openWith(t, options("b"), []byte(`{"peers":{"1":{"directory":"a"}}}`))
		var sent [][]byte
		o, cut := options("a"), false
		o.Call = func(_ context.Context, _ string, m []byte) ([]byte, error) {
			if sent = append(sent, m); cut {
				return nil, errors.New("cut off")
			}
			return other.Answer("1", m)
		}
		backup := []byte(`{"peers":{"2":{"directory":"b"}}}`)
		w := openWith(t, o, backup)
		step := func() error {
			<-time.After(advanceEvery)
			if file, _ := read(o); random.IntN(3) == 0 {
				w = openWith(t, o, file)
			}
			return w.Check(t.Context())
		}
		for i := range 200 {
			if cut = random.IntN(2) == 0; step() != nil {
				t.Fatalf("the original is refused in step %d", i)
			}
			_, _ = other.Answer("1", sent[random.IntN(len(sent))])
		}
		w = openWith(t, o, backup)
		for i := range 400 {
			if cut = i < 390; errors.Is(step(), ErrStale) == cut {
				t.Fatalf("the copy in step %d: %v", i, w.Err())
			}
		}
	})
}

const (
	goldenFile    = `{"epoch":7,"peers":{"2":{"directory":"b","address":"h:1","seen":{"run":"s","epoch":3}}}}` + "\n"
	goldenMessage = `{"directory":"a","began":{"run":"r","epoch":7},"epoch":7,"you":{"directory":"b","address":"h:1","seen":{"run":"s","epoch":3}},"recalled":true}`
)

func TestGolden(t *testing.T) {
	w := openWith(t, options("a"), []byte(goldenFile))
	w.began.Run = "r"
	err := w.now().store(w.options)
	if file, _ := read(w.options); err != nil || string(file) != goldenFile || string(w.messageTo("2")) != goldenMessage {
		t.Errorf("%s%s\n%v", file, w.messageTo("2"), err)
	}
}

// FuzzEpochs: no file keeps a broker from starting, and no message adds a member.
func FuzzEpochs(f *testing.F) {
	f.Add([]byte(goldenFile), []byte(goldenMessage))
	f.Add([]byte(`{"peers":null`), []byte("null"))
	f.Fuzz(func(t *testing.T, file, call []byte) {
		w := openWith(t, options("b"), file)
		w.SetMembers(map[string]Member{"1": {Directory: "a"}})
		before := len(w.Members())
		for _, from := range []string{"1", "9"} {
			_, _ = w.Answer(from, call)
		}
		if len(w.Members()) != before {
			t.Error(w.Members())
		}
	})
}
