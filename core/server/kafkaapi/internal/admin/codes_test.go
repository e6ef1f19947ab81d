package admin_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/admin"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestTemporaryFailuresAreRetried(t *testing.T) {
	kafkatest.CheckTemporary(t, "Metadata", admin.MetadataCodes.Of,
		[]*kerr.Error{kerr.LeaderNotAvailable, kerr.KafkaStorageError})
}
