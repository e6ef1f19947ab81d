package transform

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func TestOnlyARetryHasTheSameNonce(t *testing.T) {
	nonce := func(p record.Producer) uint64 {
		b := record.Batch(recordtest.Batch(t, "a"))
		b.SetProducer(p)
		return nonceOf(b)
	}
	first := nonce(record.Producer{ID: 1})
	if retry := nonce(record.Producer{ID: 1}); retry != first {
		t.Error("a retry has another nonce")
	}
	for _, other := range []record.Producer{{ID: 2}, {ID: 1, Epoch: 1}, {ID: 1, BaseSequence: 1}} {
		if nonce(other) == first {
			t.Errorf("%+v has the same nonce", other)
		}
	}
}
