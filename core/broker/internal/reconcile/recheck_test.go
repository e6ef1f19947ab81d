package reconcile_test

import (
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
)

func TestARefusalIsRepeatedOnTheNewestMetadata(t *testing.T) {
	t.Parallel()
	first := brokertest.StartMember(t, nil)
	second := brokertest.StartMember(t, first)
	err := second.Parts.Fresh.Recheck(t.Context(), func(image *metadata.Image) error {
		if image.Topic("new") != nil {
			return nil
		}
		brokertest.MakeTopic(t, first, "new", 1) // the image is now outdated
		return errors.New("there is no such topic")
	})
	if err != nil {
		t.Error(err)
	}
}
