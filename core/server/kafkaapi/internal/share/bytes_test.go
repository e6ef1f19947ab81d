package share_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

// The first response is full. A later one may have fewer records, because it reads those that did not fit separately.
func TestOnlyTheFirstRecordExceedsTheByteLimit(t *testing.T) {
	large := strings.Repeat("x", 6000)
	for maxBytes, fit := range map[int]int{1: 1, 10_000: 1, 15_000: 2, 20_000: 3, 35_000: 5} {
		t.Run(strconv.Itoa(maxBytes), func(t *testing.T) {
			f := start(t, kafkatest.Options{}, 1)
			f.CreateTopic("more", 1)
			for _, topic := range []string{"jobs", "more"} {
				f.send(topic, 0, large, large, large, large)
			}
			m := f.join("ann", "jobs", "more")
			for left, least := 8, fit; left > 0; least = 1 {
				q := m.request(9, patience/2)
				q.MaxBytes = int32(maxBytes)
				got := strings.ReplaceAll(f.describe(m.ask(q)), large, "")
				n := len(strings.Fields(got))
				if n < least || n > min(fit, left) || strings.Count(got, "#1") != n {
					t.Fatalf("fetched %q, want %d to %d first deliveries", got, least, min(fit, left))
				}
				left -= n
			}
		})
	}
}
