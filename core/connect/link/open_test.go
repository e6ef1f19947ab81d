package link

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestOutlastsTombstones(t *testing.T) {
	topic := &metadata.Topic{Config: map[string]string{"cleanup.policy": "compact"}}
	now, old := time.Now().UnixMilli(), time.Now().AddDate(0, 0, -7).UnixMilli()
	for name, c := range map[string]struct {
		note note
		want bool
	}{
		"rested":                       {note{Last: 9, At: old}, true},
		"no records":                   {note{Last: -1, At: old}, false},
		"recent failback":              {note{Last: -1, At: now, Failback: now}, false},
		"slow failback":                {note{Last: -1, At: now, Failback: old}, true},
		"failback that kept nothing":   {note{Last: -1, Begin: 10, At: now, Failback: old}, false},
		"copied since a slow failback": {note{Last: 9, At: now, Failback: old}, false},
	} {
		if got := outlastsTombstones(topic, c.note, 10); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
