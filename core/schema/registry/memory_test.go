package registry

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

func TestRequestsStayWithinTheBudgets(t *testing.T) {
	r := New(new(statelogtest.Log).Elect())
	r.Memory = &admission.Default().Schemas
	r.Memory.MaxBytes = 4 << 20
	padded := func(n, bytes int) string {
		return fmt.Sprintf(`{"type":"int","pad":"%d%s"}`, n, strings.Repeat("x", bytes))
	}
	serve(t, r, &Request{Op: SetLevel, Setting: "FULL_TRANSITIVE"})
	for n := range 30 { // together they exceed the limit
		serve(t, r, register("s", padded(n, 50_000)))
	}
	request := register("s", padded(0, 900_000))
	for _, request.Op = range []Op{Register, Lookup, Test} {
		if answer, err := r.Serve(t.Context(), request); err != nil || answer.Refusal == nil || !strings.Contains(answer.Refusal.Message, "memory") {
			t.Errorf("%s: %v", request.Op, err)
		}
	}
	r.Memory.Large.TryAcquire(r.Memory.Large.Limit())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.Serve(ctx, register("s", padded(30, 50_000))); !errcode.Is(err, errcode.Overloaded) {
		t.Errorf("with a full budget: %v", err)
	}
	if got := len(serve(t, r, &Request{Op: ListVersions, Subject: "s"}).Versions); got != 30 {
		t.Errorf("%d versions", got)
	}
}
