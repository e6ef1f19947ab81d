package flow

import "encoding/json"

// EndsTotals reports whether the built-in aggregate starts with empty state when its configuration changes from old to next.
//
// It does not record the setting "by" in a plain count by key, which stays in the state when other totals are added. Such
// state can therefore pass only between configurations that group by key and have no windows.
func EndsTotals(old, next json.RawMessage) bool { return totalsByKey(old) && !totalsByKey(next) }

func totalsByKey(config json.RawMessage) bool {
	var s struct{ By, Size, Gap, Sliding any }
	_ = json.Unmarshal(config, &s) // the module reports a wrong configuration
	return (s.By == nil || s.By == "key") && s.Size == nil && s.Gap == nil && s.Sliding == nil
}
