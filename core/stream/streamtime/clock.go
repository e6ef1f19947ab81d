package streamtime

import (
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// Clock says who set the timestamps of some records. That of a mixture is the greatest.
type Clock uint8

const (
	// NoClock describes no records.
	NoClock Clock = iota
	// BrokerClock means that a record which is delayed by an outage gets a later timestamp, so time passes while none arrives.
	BrokerClock
	// ProducerClock means that a record with any timestamp may still be on its way.
	ProducerClock
)

func clockOf(records []record.Record) Clock {
	clock := NoClock
	for i := range records {
		if clock = BrokerClock; records[i].Attributes&record.BrokerTime == 0 {
			return ProducerClock
		}
	}
	return clock
}

// maxSkew is how far the clocks of producers and brokers usually differ. It is well below the default grace period.
const maxSkew = 2 * time.Second

// TestNow is the time of day on the temporary broker of a test, whose results must be the same on any day.
var TestNow = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)

// Present returns the time after which a timestamp is in the future. Such a timestamp does not advance stream time.
func Present() int64 { return PresentAt(time.Now()) }

// PresentAt returns Present as of an earlier moment.
func PresentAt(moment time.Time) int64 { return moment.Add(maxSkew).UnixMilli() }
