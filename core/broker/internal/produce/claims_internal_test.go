package produce

import (
	"testing"
	"time"
)

func TestClaimsExpireAndAreBounded(t *testing.T) {
	var c claims
	start, key := time.Now(), claimKey{producer: -1}
	for _, step := range []struct {
		after     time.Duration
		partition int32
		want      bool
	}{
		{0, 1, true},
		{0, 2, false},
		{claimLifetime - 1, 1, true},
		{2*claimLifetime - 2, 2, false}, // the repetition has renewed it
		{3 * claimLifetime, 2, true},
		{6 * claimLifetime, 1, true},
	} {
		if got := c.take(key, step.partition, start.Add(step.after)); got != step.want {
			t.Errorf("after %s, the claim for partition %d succeeds: %t", step.after, step.partition, got)
		}
	}
	for producer := range int64(3 * maxClaims) {
		c.take(claimKey{producer: producer}, 0, c.began)
	}
	if n := len(c.current) + len(c.previous); n > 2*maxClaims {
		t.Errorf("%d claims are kept", n)
	}
}
