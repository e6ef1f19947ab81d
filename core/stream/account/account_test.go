package account

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/wasmill/wasmill/wasm/pipeline"
)

var noon = time.UnixMilli(1_700_000_000_000)

func sample() Tally {
	t := Tally{counts: [counters]int64{1, 2, 300, 0, 4, 0, 0, 4}}
	t.explain(pipeline.OutcomeRejected, event{noon, "s", "why"})
	t.explain(discarded, event{noon, "s", "why"})
	return t
}

func TestStoredForm(t *testing.T) {
	const event = "80d095ffbc31" + "0173" + "03776879"
	stored := sample().Append(nil)
	if got, want := hex.EncodeToString(stored), "0102ac020004000004"+"00"+event+"0000"+event; got != want {
		t.Fatalf("stored as %s, want %s", got, want)
	}
	if got, rest, err := Decode(append(stored, "plan"...)); err != nil || string(rest) != "plan" || !reflect.DeepEqual(got, sample()) {
		t.Errorf("read as %+v, %q, %v", got, rest, err)
	}
	for n := range stored {
		if _, _, err := Decode(stored[:n]); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample().Append(nil))
	f.Fuzz(func(t *testing.T, stored []byte) {
		first, _, err := Decode(stored)
		if err != nil {
			return
		}
		if again, rest, err := Decode(first.Append(nil)); err != nil || len(rest) > 0 || !reflect.DeepEqual(first, again) {
			t.Errorf("%+v was read again as %+v, %v", first, again, err)
		}
	})
}

func TestProblemEnds(t *testing.T) {
	for _, c := range []struct {
		current bool
		age     time.Duration
		want    string
	}{{true, time.Hour, "8 records were discarded, most recently by s"}, {false, time.Hour, ""}, {true, problemAge, ""}} {
		part := sample().Part(c.current, noon.Add(c.age))
		if sum := Sum([]Part{part, part}); sum.Problem != c.want || sum.Records != 614 {
			t.Errorf("%+v: the sum is %+v", c, sum)
		}
	}
}

func TestCopiesAreIndependent(t *testing.T) {
	original := sample()
	changed := original
	changed.AddMissed(5, 8)
	if a := changed.Account(); a.Discarded.Records != 7 || !strings.Contains(a.Discarded.LastReason, "5 to 7") {
		t.Errorf("the copy is %+v", a)
	}
	if !reflect.DeepEqual(original, sample()) {
		t.Errorf("the original has become %+v", original)
	}
}

func TestClipKeepsValidText(t *testing.T) {
	if got := Clip("\xff" + strings.Repeat("é", 200)); len(got) > maxTextBytes || !utf8.ValidString(got) {
		t.Errorf("clipped to %q", got)
	}
}
