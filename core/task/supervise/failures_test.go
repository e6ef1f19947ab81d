package supervise

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestHaltKeepsItsCause(t *testing.T) {
	err := fmt.Errorf("read: %w", &Halt{Err: io.EOF})
	if !IsHalt(err) || !errors.Is(err, io.EOF) || err.Error() != "read: EOF" {
		t.Errorf("a wrapped halt is %v", err)
	}
	if IsHalt(io.EOF) || IsHalt(nil) {
		t.Error("another error counts as a halt")
	}
}

func TestOldestFailureIsVisible(t *testing.T) {
	var f Failures
	want := func(want error) {
		t.Helper()
		if got := f.Oldest(); !errors.Is(got, want) {
			t.Errorf("the oldest failure is %v, want %v", got, want)
		}
	}
	reading, saving := f.NewActivity(time.Second), f.NewActivity(time.Second)
	want(nil)
	saving.Fail(io.ErrShortWrite)
	reading.Fail(io.EOF)
	saving.Fail(io.ErrClosedPipe)
	want(io.ErrClosedPipe)
	saving.Clear()
	saving.Fail(io.ErrShortWrite)
	want(io.EOF)
	reading.Clear()
	want(io.ErrShortWrite)
	if reading.Failing() || !saving.Failing() {
		t.Errorf("Failing is %t after Clear and %t after Fail", reading.Failing(), saving.Failing())
	}
	saving.Clear()
	want(nil)
}

func TestClearResetsOnlyAfterAVisibleFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := new(Failures).NewActivity(time.Second)
		for range quietFailures {
			a.Pause(t.Context(), nil)
			a.Clear()
		}
		if !a.Persistent() {
			t.Error("Clear reset an activity without a visible failure")
		}
		a.Fail(io.EOF)
		a.Clear()
		if took := timePause(t.Context(), &a.Retry, nil); took >= time.Second || a.Persistent() {
			t.Errorf("after Clear, a pause took %s and Persistent is %t", took, a.Persistent())
		}
	})
}
