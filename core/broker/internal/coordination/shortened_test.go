package coordination

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// A lower retention frees a full disk, so it must not depend on the coordinators of queues that never read the topic.
func TestOnlyTopicsWithDelayedJobsNeedTheCoordinators(t *testing.T) {
	image := metadata.NewImage()
	apply := func(c metadata.Command) {
		t.Helper()
		var err error
		if image, _, err = metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c}); err != nil {
			t.Fatal(err)
		}
	}
	apply(metadata.AgreeVersion{Version: metadata.KnownVersion})
	apply(metadata.CreateTopic{Name: "jobs", Partitions: 1, Replication: 1})
	shorten := metadata.AlterTopic{Name: "jobs", Config: map[string]*string{"retention.ms": new("1000")}}
	if got := shortenedTopics(image, shorten); len(got) != 1 || got[0].HoldsDelayedJobs {
		t.Errorf("the checked topics are %v, want jobs without delayed jobs", got)
	}
	apply(metadata.NoteDueHeader{Topic: image.Topic("jobs").ID})
	if got := shortenedTopics(image, metadata.SwitchFlow{Commands: []metadata.Command{shorten}}); len(got) != 1 || !got[0].HoldsDelayedJobs {
		t.Errorf("the checked topics are %v, want jobs with delayed jobs", got)
	}
}
