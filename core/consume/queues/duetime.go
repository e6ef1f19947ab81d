package queues

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// MaxDelay is the longest delay of a job in any topic. A time in microseconds exceeds it.
	MaxDelay = 3650 * 24 * time.Hour
	// minDueMS is in 1973. A smaller number is a duration or a time in seconds, and its job would run at once.
	minDueMS = 100_000_000_000
	// maxDueBytes bounds the work on a header value.
	maxDueBytes = 64
)

var errMalformedDue = errors.New("the due time is neither an RFC 3339 time nor a Unix time in milliseconds, which has 13 digits")

// parseDue returns a due time in Unix milliseconds, rounded up.
func parseDue(value []byte) (int64, error) {
	if len(value) > maxDueBytes {
		return 0, errMalformedDue
	}
	if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil && (ms == 0 || ms >= minDueMS) {
		return ms, nil
	}
	t, err := time.Parse(time.RFC3339, strings.ToUpper(string(value))) // the RFC allows t and z
	if err != nil {
		return 0, errMalformedDue
	}
	return t.Add(time.Millisecond - 1).UnixMilli(), nil
}

// dueRule finds the due times of a queue's records.
type dueRule struct {
	header   string // "": all records are due
	maxDelay time.Duration
}

// timer returns the due time of a record, which is 0 without the header. The last of several headers counts. After an
// error, which quotes nothing of the record, the due time is queuestate.InvalidDue.
func (d dueRule) timer(offset int64, r *record.Record, now int64) (queuestate.Timer, error) {
	t := queuestate.Timer{Offset: offset, Timestamp: now}
	if r.Timestamp >= 0 {
		t.Timestamp = min(r.Timestamp, now)
	}
	for _, h := range slices.Backward(r.Headers) {
		if d.header == "" || string(h.Key) != d.header {
			continue
		}
		var err error
		if t.Due, err = parseDue(h.Value); t.Due > now && t.Due-t.Timestamp > d.maxDelay.Milliseconds() {
			err = fmt.Errorf("the due time is more than %v after the record was written, which is the limit for its topic", d.maxDelay)
		}
		if err != nil {
			t.Due = queuestate.InvalidDue
		}
		return t, err
	}
	return t, nil
}
