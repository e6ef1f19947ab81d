package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// AnyPartition leaves the choice of the partition to the broker.
const AnyPartition = abi.ByKey

// appendParallelism bounds the partitions of one request that are written at the same time.
const appendParallelism = 16

// lookupWait bounds the side requests of a fetch or commit, so that one unavailable partition does not block others.
const lookupWait = 2 * time.Second

// rest sleeps for d or until ctx ends.
func rest(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
