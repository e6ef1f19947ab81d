package reconcile

import (
	"slices"
	"testing"
	"time"
)

// TestRetriesBackOff: what could not be done is tried again after a second, then after twice as long, up to the
// interval of maintenance, and after a second again when everything was done in between.
func TestRetriesBackOff(t *testing.T) {
	b := NewRetries(30 * time.Second)
	var got []time.Duration
	for range 7 {
		got = append(got, b.Delay())
		b.Next()
	}
	want := []time.Duration{1, 2, 4, 8, 16, 30, 30}
	for i := range want {
		want[i] *= time.Second
	}
	if !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	b.Reset()
	if d := b.Delay(); d != time.Second {
		t.Errorf("after a success: %v", d)
	}
	short := NewRetries(time.Millisecond)
	if d := short.Delay(); d != time.Millisecond {
		t.Errorf("a short interval: %v", d)
	}
}
