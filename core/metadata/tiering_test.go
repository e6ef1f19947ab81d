package metadata

import (
	"strings"
	"testing"
	"time"
)

func TestTieringSettings(t *testing.T) {
	settings := func(text string) map[string]string {
		set := map[string]string{}
		for _, pair := range strings.Fields(text) {
			key, value, _ := strings.Cut(pair, "=")
			set[key] = value
		}
		return set
	}
	const on = "remote.storage.enable=true "
	for _, tt := range []struct{ created, altered, refusal string }{
		{on + "local.retention.ms=0 local.retention.bytes=100", "", ""},
		{"local.retention.ms=-7", "", ""},
		{"local.retention.ms=-7", on, "must be -2"},
		{on + "cleanup.policy=compact", "", "compacted topics stay local"},
		{on, "cleanup.policy=compact,delete", "compacted topics stay local"},
		{on + "retention.ms=5 local.retention.ms=6", "", "must not exceed retention.ms"},
		{on + "retention.bytes=5 local.retention.bytes=-1", "", "must not exceed retention.bytes"},
		{on + "retention.ms=-1 local.retention.ms=-1", "", ""},
		{on + "local.retention.ms=6", "retention.ms=5", ""},
		{on, "remote.storage.enable=false", "remote.log.delete.on.disable=true to confirm"},
		{on, "remote.storage.enable=", "remote.log.delete.on.disable=true to confirm"},
		{on, "remote.storage.enable=false remote.log.delete.on.disable=true", ""},
		{on, "remote.log.copy.disable=true", ""},
	} {
		image, _, err := Apply(NewImage(), Entry{At: time.Now(), Command: Extend(CreateTopic{Name: "t", Config: settings(tt.created)})})
		if err == nil {
			change := map[string]*string{}
			for key, value := range settings(tt.altered) {
				if change[key] = nil; value != "" {
					change[key] = &value
				}
			}
			_, _, err = Apply(image, Entry{At: time.Now(), Command: Extend(AlterTopic{Name: "t", Config: change})})
		}
		if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("%q, then %q: %v; want %q", tt.created, tt.altered, err, tt.refusal)
		}
	}
}

func TestFirstTierMarkStays(t *testing.T) {
	image := NewImage()
	for _, c := range []MarkTierStore{{"original", 1}, {"original", 2}, {"copy", 3}} {
		var err error
		if image, _, err = Apply(image, Entry{At: time.Now(), Command: c}); err != nil {
			t.Fatal(err)
		}
	}
	if original, copied := (Lineage{image}).TierMark("original"), (Lineage{image}).TierMark("copy"); original != 1 || copied != 3 {
		t.Errorf("the marks are %d and %d", original, copied)
	}
}

// A log may hold such a command from a release that refused it.
func TestUndeclaredTieringStaysRefused(t *testing.T) {
	c := CreateTopic{Name: "t", Config: map[string]string{keyRemote: "true"}, Extended: true}
	if _, _, err := Apply(NewImage(), Entry{At: time.Now(), Command: c}); err == nil {
		t.Error("it was accepted")
	}
	if got := Needs(Extend(c)); got != TierVersion {
		t.Errorf("the declared command needs version %d", got)
	}
}
