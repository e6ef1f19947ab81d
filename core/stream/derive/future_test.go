package derive

import (
	"testing"
	"time"
)

// A record that was an hour ahead of the clock when it was appended is read long after that hour.
func TestFutureTimestampInABacklog(t *testing.T) {
	backlog := func(t *testing.T, b *builtins) *flow {
		f := b.newFlow(t, map[string]int{"orders": 1, "shops": 1, "totals": 1})
		orders := f.at("orders", 0)
		orders.set(func() { orders.appended = time.UnixMilli(epoch + noon + 2*minute) })
		f.sell(sale("a", 0))
		f.sell(sale("skewed", 62*minute))
		f.sell(sale("a", 1), sale("a", 2))
		return f
	}
	runFlowTests(t, map[string]func(*testing.T, *builtins){
		"own window": func(t *testing.T, b *builtins) {
			f := backlog(t, b)
			f.deriveWindows("orders", "totals", perMinute)
			f.expectWindows("totals", afterNoon("a", 0, 3))
		},
		"upstream": func(t *testing.T, b *builtins) {
			f := backlog(t, b)
			f.derive("orders", "shops", off, byShop)
			f.awaitCaughtUp("shops")
			task := f.manager.Reports(f.image.Load().Derivation("shops").ID)
			if len(task) != 1 || task[0].Lane.Source != epoch+noon+2 {
				t.Errorf("the reports are %+v, want the time of the last punctual record", task)
			}
		},
	})
}
