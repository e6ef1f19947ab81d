package maintenance

import (
	"strconv"
	"testing"
	"time"
)

func TestScrubIsDueOncePerIntervalAndSpread(t *testing.T) {
	s := Scrubber{Broker: "1", Interval: 24 * time.Hour}
	start := time.Date(2026, 3, 1, 7, 13, 0, 0, time.UTC)
	var perHour [24]int
	for partition := range 2400 {
		times := 0
		for hour := range perHour {
			last := start.Add(time.Duration(hour) * time.Hour)
			if s.due("orders/"+strconv.Itoa(partition), last, last.Add(time.Hour)) {
				times++
				perHour[hour]++
			}
		}
		if times != 1 {
			t.Fatalf("partition %d is due %d times in one interval", partition, times)
		}
	}
	for hour, n := range perHour {
		if n < 50 || n > 150 {
			t.Errorf("%d of 2400 replicas are due in hour %d", n, hour)
		}
	}
}
