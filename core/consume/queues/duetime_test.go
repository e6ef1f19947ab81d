package queues

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record"
)

const someNow = 1_800_000_000_000 // 2027-01-15T08:00:00Z

func withDue(timestamp int64, values ...string) *record.Record {
	r := &record.Record{Timestamp: timestamp}
	for _, v := range values {
		r.Headers = append(r.Headers, record.RecordHeader{Key: []byte("due"), Value: []byte(v)})
	}
	return r
}

func TestDueTimes(t *testing.T) {
	const invalid = queuestate.InvalidDue
	for name, c := range map[string]struct {
		r    *record.Record
		want int64
	}{
		"no header":        {withDue(someNow), 0},
		"zero":             {withDue(someNow, "0"), 0},
		"milliseconds":     {withDue(someNow, "1800000000001"), someNow + 1},
		"time zone":        {withDue(someNow, "2027-01-15T09:00:01+01:00"), someNow + 1000},
		"lower case":       {withDue(someNow, "2027-01-15t08:00:01z"), someNow + 1000},
		"rounded up":       {withDue(someNow, "2027-01-15T08:00:00.0001Z"), someNow + 1},
		"last header":      {withDue(someNow, "soon", "1800000000002"), someNow + 2},
		"at the limit":     {withDue(someNow, "2027-01-15T09:00:00Z"), someNow + 3600_000},
		"past, old record": {withDue(1, "1700000000000"), 1_700_000_000_000},
		"no timestamp":     {withDue(-1, "1800000000001"), someNow + 1},
		"beyond the limit": {withDue(someNow, "2027-01-15T09:00:00.001Z"), invalid},
		"old record":       {withDue(someNow-3600_000, "1800000000001"), invalid},
		"future timestamp": {withDue(2*someNow, "3600000000000"), invalid},
		"seconds":          {withDue(someNow, "1800000001"), invalid},
		"microseconds":     {withDue(someNow, "1800000000000000"), invalid},
		"largest number":   {withDue(someNow, "9223372036854775807"), invalid},
		"negative":         {withDue(someNow, "-1800000000000"), invalid},
		"no time zone":     {withDue(someNow, "2027-01-15T08:00:01"), invalid},
		"empty":            {withDue(someNow, ""), invalid},
		"long":             {withDue(someNow, strings.Repeat("0", 100)), invalid},
	} {
		got, err := dueRule{"due", time.Hour}.timer(7, c.r, someNow)
		if got.Due != c.want || (err != nil) != (c.want == invalid) {
			t.Errorf("%s: %+v, %v; want %d", name, got, err, c.want)
		}
	}
}

func FuzzDueTime(f *testing.F) {
	f.Add("2027-01-15T08:00:00.5Z", int64(someNow))
	f.Add("1800000000001", int64(-1))
	f.Fuzz(func(t *testing.T, value string, timestamp int64) {
		rule := dueRule{"due", time.Hour}
		_, excessive := rule.timer(0, withDue(someNow, "9999-01-01T00:00:00Z"), someNow)
		switch got, err := rule.timer(0, withDue(timestamp, value), someNow); {
		case err == nil && got.Due > someNow+3600_000:
			t.Errorf("accepted %+v", got)
		case err != nil && err.Error() != errMalformedDue.Error() && err.Error() != excessive.Error():
			t.Errorf("the error depends on the record: %v", err)
		}
	})
}
