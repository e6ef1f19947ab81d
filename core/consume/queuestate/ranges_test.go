package queuestate

import (
	"fmt"
	"testing"
)

func TestSeekKeepsEarlierDeadLetters(t *testing.T) {
	for offset, want := range map[int64]Progress{5: {Next: 5}, 6: {Next: 6, Dead: 1}, 20: {Next: 20, Dead: 2}} {
		before := leasedThree()
		if err := before.SettleRanges(0, 9, []RangeAction{{5, 7, Reject}}, 0); err != nil {
			t.Fatal(err)
		}
		after := before.Clone()
		after.Seek(Place{0, offset}, 0, 0)
		restored := map[string]*Queue{}
		for _, r := range append(Changes("q", nil, before), Changes("q", before, after)...) {
			if err := Restore(restored, r); err != nil {
				t.Fatal(err)
			}
		}
		if got := restored["q"]; got.Progress(0)[0] != want || got.Room() != 10-want.Dead {
			t.Errorf("at %d: %+v with room for %d, want %+v", offset, got.Progress(0), got.Room(), want)
		}
	}
}

func TestSettleRangesRenewsAndEndsLeases(t *testing.T) {
	q := leasedThree()
	if err := q.SettleRanges(0, 9, []RangeAction{{0, 6, Ack}, {6, 7, Extend}}, 50); err != nil {
		t.Fatal(err)
	}
	q.EndLeases(8, 60)
	if got := fmt.Sprint(q.Due(Redelivery, 99), q.Due(Redelivery, 149)); got != "[] [{0 7 8}]" {
		t.Errorf("due: %s", got)
	}
	q.EndLeases(9, 60)
	if got := fmt.Sprint(q.Due(Redelivery, 60)); got != "[{0 6 8}]" {
		t.Errorf("due after the consumer has gone: %s", got)
	}
}
