package olddata

import (
	"context"
	"fmt"
	"slices"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// AwaitTransactions waits until the broker has aborted the transaction that was open when the directory was packed.
func (e Expectation) AwaitTransactions(ctx context.Context, c *client.Client) error {
	if e.Version < 5 {
		return nil
	}
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		all, err := c.Transactions(ctx)
		if err != nil {
			return fmt.Errorf("wait for open transactions to time out: %w", err)
		}
		if !slices.ContainsFunc(all, func(s client.TransactionState) bool { return !s.OpenSince.IsZero() }) {
			return nil
		}
	}
}
