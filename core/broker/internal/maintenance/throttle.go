package maintenance

import (
	"context"

	"golang.org/x/time/rate"
)

// moveBurst is how much new replicas may get at once.
const moveBurst = 1 << 20

// Throttle lets so many bytes a second pass, of all who call what it returns together; nil for no limit. Clients share disks
// and network with the replicas that are on their way to other brokers.
func Throttle(perSecond int64) func(ctx context.Context, bytes int) error {
	if perSecond == 0 {
		return nil
	}
	limit := rate.NewLimiter(rate.Limit(perSecond), moveBurst)
	return func(ctx context.Context, bytes int) error {
		for ; bytes > 0; bytes -= moveBurst {
			if err := limit.WaitN(ctx, min(bytes, moveBurst)); err != nil {
				return err
			}
		}
		return nil
	}
}
