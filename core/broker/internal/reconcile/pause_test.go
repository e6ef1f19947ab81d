package reconcile

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

func TestLayoutPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l LayoutPause
		expect := func(c metadata.Command, want time.Duration) {
			t.Helper()
			start := time.Now()
			if err := l.wait(t.Context(), c); err != nil || time.Since(start) != want {
				t.Errorf("%s waited for %v, want %v: %v", metadata.Kind(c), time.Since(start), want, err)
			}
		}
		expect(metadata.CreateTopic{}, 0)
		l.Pause(5 * time.Second)
		expect(metadata.RevokeToken{}, 0)
		expect(metadata.CreateTopic{}, 5*time.Second)

		l.Pause(5 * time.Second)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.wait(ended, metadata.MoveReplicas{}); !errcode.Is(err, errcode.Overloaded) {
			t.Errorf("a request that ends during the pause: %v", err)
		}
		time.AfterFunc(time.Second, l.Resume)
		expect(metadata.DeleteTopic{}, time.Second)
	})
}
