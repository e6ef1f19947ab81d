//go:build unix

package harness

import (
	"context"
	"net/netip"
	"os"
	"testing"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/tests/launch"
)

// StartClickHouse runs a server until the test ends. It skips the test if none is installed.
func StartClickHouse(tb testing.TB) *launch.ClickHouse {
	tb.Helper()
	c := &launch.ClickHouse{Binary: os.Getenv(launch.ClickHouseVariable), Attributes: launch.EndWithParent()}
	if c.Binary == "" {
		tb.Skip("needs ClickHouse; run make clickhouse-test")
	}
	c.Dir, c.Port = tb.TempDir(), int(netip.MustParseAddrPort(peertest.FreeAddress(tb)).Port())
	tb.Cleanup(c.Kill)
	ctx, cancel := context.WithTimeout(tb.Context(), Patience)
	defer cancel()
	check(tb, c.Start(ctx))
	return c
}
