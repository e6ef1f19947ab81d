package records_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/record"
)

func TestOnlyDamageInTransitIsRetriable(t *testing.T) {
	f := start(t)
	damaged := batch("a")
	damaged[len(damaged)-2]++
	for want, sent := range map[*kerr.Error][]byte{
		kerr.CorruptMessage: damaged,
		kerr.InvalidRecord:  batchOf(record.BuilderOptions{Attributes: record.AttrControl}, "a"),
	} {
		if got := f.produce("orders", sent).ErrorCode; got != want.Code {
			t.Errorf("got %v, want %v", kerr.ErrorForCode(got), want)
		}
	}
}
