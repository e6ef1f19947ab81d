package derive

import (
	"fmt"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// A partition that has only filtered records so far must not advance stream time to the time of their arrival.
func TestComputedTimesHoldTheWatermark(t *testing.T) {
	f := loadBuiltins(t).newFlow(t, map[string]int{"orders": 2, "timed": 1, "totals": 1})
	send := func(number int, shop string, at int64) {
		value := fmt.Appendf(nil, `{"shop":%q,"at":%d}`, shop, epoch+at)
		f.at("orders", number).produce(t, record.Record{Timestamp: epoch + 1000*minute, Value: value})
	}
	send(0, "a", 0)
	send(0, "a", 5*minute)
	send(1, "dropped", 0)
	f.derive("orders", "timed", off,
		builtinStage("filter", `{"keep":"value.shop != 'dropped'"}`), builtinStage("compute", `{"key":"value.shop","timestamp":"value.at"}`))
	f.awaitCaughtUp("timed")
	f.derive("timed", "totals", off, perMinute)
	f.await("the window waits for partition 1, or has closed", func() bool {
		return f.progress("totals")[0].WaitingFor == "derivation timed, partition 1" || len(f.windows("totals")) > 0
	})
	send(1, "a", 1)
	send(1, "a", 2*minute)
	f.expectWindows("totals", "a@0=2")
}
