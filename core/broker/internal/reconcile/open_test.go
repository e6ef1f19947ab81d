package reconcile

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestRetentionWaitsForTheEndOfARestore(t *testing.T) {
	config := metadata.TopicConfig{Cleanup: metadata.CleanupDelete, Retention: time.Second, RetentionBytes: 1}
	if c := partitionConfig(config, &metadata.Topic{Restoring: "b/t"}); c.RetentionAge != metadata.Unlimited || c.RetentionBytes != metadata.Unlimited {
		t.Errorf("during the restore: %+v", c)
	}
	if c := partitionConfig(config, &metadata.Topic{}); c.RetentionAge != time.Second || c.RetentionBytes != 1 {
		t.Errorf("afterward: %+v", c)
	}
}
