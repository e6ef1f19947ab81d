package cmdline

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/record/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// ParsePlace turns what people write into what the client knows.
func ParsePlace(text string, now time.Time) (string, error) {
	if text == client.Earliest || text == client.Latest {
		return text, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return text, nil
	}
	if strings.HasPrefix(text, "-") {
		if ago, err := ParseDuration(text[1:]); err == nil {
			return now.Add(-ago).UTC().Format(time.RFC3339Nano), nil
		}
	}
	if t, ok := recordjson.ParseTime(text); ok {
		return t.UTC().Format(time.RFC3339Nano), nil
	}
	if t, ok := recordjson.ParseLocalTime(text, time.UTC); ok {
		return t.Format(time.RFC3339Nano), nil
	}
	return "", fmt.Errorf("%q is not a valid position; use earliest, latest, an offset, a time such as 2026-01-31T08:00:00Z, or a relative time such as -1h", text)
}

// ParseDuration reads Go's durations, and days.
func ParseDuration(text string) (time.Duration, error) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseFloat(days, 64)
		if err == nil && (n < 0 || n > 100_000) {
			err = errors.New("out of range")
		}
		return time.Duration(n * 24 * float64(time.Hour)), err
	}
	d, err := time.ParseDuration(text)
	if err == nil && d < 0 {
		err = errors.New("out of range")
	}
	return d, err
}
