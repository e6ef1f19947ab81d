package conformance

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Stack runs a guest that takes 70 kB of its stack for each byte of the value. Nearly 1 MiB must fit, and more must be
// reported as an overflow.
func Stack(t *testing.T, wasm []byte) {
	got := Run(t, wasm, `{}`, record.Record{Value: make([]byte, 13)}, record.Record{Value: make([]byte, 16)}).Verdicts
	if got[0].Kind != pipeline.Kept || !strings.HasPrefix(got[1].Message, "stack overflow") {
		t.Errorf("verdicts %+v", got)
	}
}
