package client

import (
	"errors"
	"testing"
)

// The fake broker ignores conditions, as a proxy would that removes the parameter.
func TestUnfilteredRecordsAreNotMatches(t *testing.T) {
	_, c := newFake(t)
	if _, err := c.FetchPartition(t.Context(), PartitionFetch{Topic: "t", Where: "value exists"}); !errors.Is(err, errUnfiltered) {
		t.Errorf("a fetch of one partition: %v", err)
	}
	if _, err := c.Fetch(t.Context(), FetchRequest{Partitions: []FetchFrom{{Topic: "t"}}, Where: "value exists"}); !errors.Is(err, errUnfiltered) {
		t.Errorf("a fetch of several partitions: %v", err)
	}
}
