package request

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// AnyPartition leaves the choice of the partition to the broker.
const AnyPartition = abi.ByKey

// AppendParallelism bounds the partitions of one request that are written at the same time.
const AppendParallelism = 16

// LookupWait bounds the side requests of a fetch or commit, so that one unavailable partition does not block others.
const LookupWait = 2 * time.Second

// Rest sleeps for d or until ctx ends.
func Rest(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
