package recordjson

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestTimestampSpellings(t *testing.T) {
	const want = 1767323045000 // 2026-01-02T03:04:05Z
	for text, ms := range map[string]int64{
		"2026-01-02T03:04:05Z": want, "2026-01-02 03:04:05Z": want, "2026-01-02t03:04:05z": want, "2026-01-02 03:04:05 UTC": want,
		"2026-01-02T03:04:05+0000": want, "2026-01-02 04:04:05+01": want, "2026-01-01 21:34:05.25 -0530": want + 250,
		"2026-01-02 05:04:05+02:00": want,
		// These are refused:
		"2026-01-02 03:04:05": 0, "2026-01-02 03:04:05 CST": 0, "01/02/2026 03:04:05Z": 0, "2026-02-30 03:04:05Z": 0,
	} {
		var got int64
		r := Reader{MaxRecords: 1, Partition: -1, Record: func(rec record.Record, _ int32) { got = rec.Timestamp }}
		if err := r.ReadLines([]byte(`{"timestamp":"` + text + `"}`)); got != ms || (err == nil) != (ms != 0) {
			t.Errorf("%s: got %d, %v; want %d", text, got, err, ms)
		}
	}
}
