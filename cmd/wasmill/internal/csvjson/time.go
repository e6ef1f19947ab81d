package csvjson

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/record/recordjson"
)

// Unix times of these lengths lie between 2001 and 2286, so the length tells the unit.
const secondsDigits, millisecondsDigits = 10, 13

// toTimestamp returns the time in a cell, in milliseconds since 1970. zone may be nil.
func toTimestamp(cell string, zone *time.Location) (int64, error) {
	cell = strings.TrimSpace(cell)
	if n, err := strconv.ParseUint(cell, 10, 63); err == nil && len(cell) == secondsDigits {
		return int64(n) * 1000, nil
	} else if err == nil && len(cell) == millisecondsDigits {
		return int64(n), nil
	}
	t, ok := recordjson.ParseTime(cell)
	if !ok && zone != nil {
		t, ok = recordjson.ParseLocalTime(cell, zone)
	}
	if ok && t.UnixMilli() < 0 {
		return 0, fmt.Errorf("%q is before 1970, which a timestamp cannot express", cell)
	}
	if ok {
		return t.UnixMilli(), nil
	}
	if _, local := recordjson.ParseLocalTime(cell, time.UTC); local {
		return 0, fmt.Errorf("%q has no time zone; set --time-zone, such as UTC or Europe/Paris", cell)
	}
	return 0, fmt.Errorf("%q is not a time; use a form such as 2026-01-31 08:00:00, or seconds or milliseconds since 1970", cell)
}
