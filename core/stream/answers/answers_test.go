package answers

import (
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// table answers with its values. It fails for the keys "bad" and "abort".
type table map[string]string

func (t table) Get(_ string, key []byte) ([]byte, bool, error) {
	switch value, found := t[string(key)]; string(key) {
	case "bad":
		return nil, false, errors.New(value)
	case "abort":
		return nil, false, &pipeline.AbortError{Err: context.Canceled}
	default:
		return []byte(value), found, nil
	}
}

// run looks keys up in one stage, and describes the answers.
func run(r *Recorder, stage int, live table, keys ...string) string {
	r.BeginRun(func() int { return len(keys) })
	var got []string
	for _, key := range keys {
		switch value, found, err := r.Hook().Wrap(stage, live).Get("t", []byte(key)); {
		case err != nil:
			got = append(got, "!"+err.Error())
		case found:
			got = append(got, "="+string(value[:min(len(value), 8)]))
		default:
			got = append(got, "missing")
		}
	}
	return strings.Join(got, " ")
}

// stored writes entries to a log, and reads it one batch at a time.
func stored(t *testing.T, entries ...Entry) []Entry {
	t.Helper()
	var log []record.Batch
	for _, e := range entries {
		data, _, err := e.Batches(time.UnixMilli(1))
		if err != nil {
			t.Fatal(err)
		}
		for batch := range record.All(data) {
			batch.SetBaseOffset(int64(len(log)))
			log = append(log, batch)
		}
	}
	got, end, err := Read(t.Context(), func(_ context.Context, offset int64) ([]byte, int64, error) {
		if offset == int64(len(log)) {
			return nil, offset, nil
		}
		return log[offset], offset + 1, nil
	})
	if err != nil || end != int64(len(log)) {
		t.Fatalf("read up to %d of %d: %v", end, len(log), err)
	}
	return got
}

func TestRetryGetsTheSameAnswers(t *testing.T) {
	keys := []string{"row", "empty", "none", "bad"}
	const want = "=old = missing !unreadable"
	var first Recorder
	if got := run(&first, 0, table{"row": "old", "empty": "", "bad": "unreadable"}, keys...); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	first.Keep()
	changed := table{"row": "new", "none": "new", "other": "new"}
	retry := Recorder{Earlier: stored(t, Entry{Answers: first.Kept})[0].Answers}
	for _, r := range []*Recorder{&first, &retry} {
		if got := run(r, 0, changed, keys...); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if retry.Keep(); !first.New || retry.New {
		t.Errorf("new answers: %t in the first attempt, %t in the retry", first.New, retry.New)
	}
	if got := run(&retry, 1, changed, "row"); got != "=new" {
		t.Errorf("another stage got %q", got)
	}
	if retry.Keep(); !retry.New {
		t.Error("the other stage's answer is not new")
	}
}

// A key has its first kept answer for good. The answers of a run that is not kept are forgotten.
func TestRandomRunsAgreeWithAMap(t *testing.T) {
	random, kept := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	check := func(r *Recorder, want map[string]string, key, live string) {
		t.Helper()
		if _, known := want[key]; !known {
			want[key] = live
		}
		if got, _, err := r.Hook().Wrap(0, table{key: live}).Get("t", []byte(key)); err != nil || string(got) != want[key] {
			t.Fatalf("key %s has %q, %v; want %q", key, got, err, want[key])
		}
	}
	var r Recorder
	for n := range 100 {
		want := maps.Clone(kept)
		r.BeginRun(func() int { return 1 })
		for range random.IntN(200) {
			check(&r, want, strconv.Itoa(random.IntN(5000)), strconv.Itoa(n))
		}
		if random.IntN(3) > 0 {
			r.Keep()
			kept = want
		}
	}
	retry := Recorder{Earlier: stored(t, Entry{Answers: r.Kept})[0].Answers}
	for key := range 5000 {
		check(&retry, kept, strconv.Itoa(key), "retry")
	}
}

func TestAbortIsNoAnswer(t *testing.T) {
	var r Recorder
	got := run(&r, 0, table{}, "abort")
	if r.Keep(); got != "!context canceled" || r.New {
		t.Errorf("got %q, and kept %v", got, r.Kept)
	}
}

func TestLimits(t *testing.T) {
	large := table{"run": strings.Repeat("r", maxRunBytes), "record": strings.Repeat("x", maxRecordBytes)}
	var r Recorder
	if got, want := run(&r, 0, large, "run", "none"), "!"+pipeline.ErrSplit.Error()+" missing"; got != want {
		t.Errorf("several records got %q, want %q", got, want)
	}
	if got, want := run(&r, 0, large, "record"), "!"+ErrTooLarge.Error(); got != want {
		t.Errorf("one record got %q, want %q", got, want)
	}
	got := run(&r, 0, large, "run")
	if r.Keep(); got != "=rrrrrrrr" || !r.Full() {
		t.Errorf("one record got %q; %d bytes are kept", got, r.Kept.Bytes())
	}
	entries := []Entry{{End: 1, Answers: r.Kept}, {Begin: 1, End: 2, Offset: maxRunBytes/chunkBytes + 1}}
	if !reflect.DeepEqual(stored(t, entries...), entries) {
		t.Error("an entry of several records is read differently")
	}
}

func TestEntryGolden(t *testing.T) {
	e := Entry{Version: 3, Begin: 5, End: 300}
	e.Answers.add(question(nil).set(2, "t", []byte("key")), answer{kindFound, []byte("v")})
	const golden = "01" + "03" + "05" + "ac02" + "01" + "02" + "0174" + "036b6579" + "0176"
	if got := hex.EncodeToString(e.encode()); got != golden {
		t.Errorf("bytes changed:\n got %s\nwant %s", got, golden)
	}
	for _, bad := range [][]byte{{2, 0, 0, 0}, e.encode()[:14], {1, 0, 0, 0, 3, 0, 0, 0, 0}} {
		if _, err := decode(bad); !errors.Is(err, ErrFormat) {
			t.Errorf("%x: %v", bad, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x01\x03\x05\x06\x01\x02\x01t\x03key\x01v"))
	f.Fuzz(func(t *testing.T, stored []byte) {
		e, err := decode(stored)
		if err != nil {
			return
		}
		if again, err := decode(e.encode()); err != nil || !reflect.DeepEqual(again, e) {
			t.Errorf("%+v is read again as %+v, %v", e, again, err)
		}
	})
}
