package derive

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
)

// window is the windowing of an aggregate stage, in ms.
type window struct{ size, advance, grace int64 }

// windowOf returns the windowing of the first stateful stage that has one. The plugin has validated the configuration.
func windowOf(stages []metadata.Stage) (_ window, ok bool) {
	for _, s := range stages {
		var config struct{ Size, Advance, Grace string }
		if s.StateName == "" || json.Unmarshal(s.Config, &config) != nil {
			continue
		}
		w := window{pluginDuration(config.Size), pluginDuration(config.Advance), pluginDuration(config.Grace)}
		if w.advance == 0 {
			w.advance = w.size
		}
		if w.size > 0 {
			return w, true
		}
	}
	return window{}, false
}

var durationUnits = map[string]int64{"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}

// pluginDuration converts a duration of the built-in plugins, such as "90s", to ms. It is 0 for any other text.
func pluginDuration(text string) int64 {
	number := strings.TrimRight(text, "smhd")
	n, _ := strconv.ParseUint(number, 10, 32) // 0 for none
	return int64(n) * durationUnits[text[len(number):]]
}

// misses reports whether a window that contains a timestamp is closed at a stream time.
func (w window) misses(timestamp, streamTime int64) bool {
	if timestamp >= streamTime {
		return false
	}
	sinceEnd := ((timestamp-w.size)%w.advance + w.advance) % w.advance // of the last window that ends at or before it
	return timestamp+w.advance-sinceEnd+w.grace <= streamTime
}
