package placement

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

// inMaintenance returns a cluster whose first broker is in maintenance mode.
func inMaintenance(t *testing.T, racks ...string) *cluster {
	c := &cluster{t: t, image: metadata.NewImage()}
	for _, rack := range racks {
		c.join(rack)
	}
	c.apply(metadata.SetMaintenance{ID: "1", Enabled: true})
	return c
}

func TestNewPartitionsAvoidMaintenance(t *testing.T) {
	for _, tt := range []struct {
		name        string
		racks       []string
		replication int16
		gets        bool
	}{
		{"others suffice", []string{"", "", ""}, 2, false},
		{"it is needed", []string{"", "", ""}, 3, true},
		{"its rack is needed", []string{"a", "b", "c", "c"}, 3, true},
	} {
		for _, replicas := range Places(inMaintenance(t, tt.racks...).image, nil, nil, 12, tt.replication) {
			if replicas[0] == "1" || slices.Contains(replicas, "1") != tt.gets {
				t.Errorf("%s: %q", tt.name, replicas)
			}
		}
	}
}

func TestOnlyASoleVoteLeavesForMaintenance(t *testing.T) {
	if got := Voters(inMaintenance(t, "", "").image, []string{"1"}); !slices.Equal(got, []string{"2"}) {
		t.Errorf("of two brokers, %q vote", got)
	}
	three := []string{"1", "2", "3"}
	if got := Voters(inMaintenance(t, "", "", "", "").image, three); !slices.Equal(got, three) {
		t.Errorf("of four brokers, %q vote", got)
	}
}
