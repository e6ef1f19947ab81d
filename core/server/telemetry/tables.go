package telemetry

import (
	"maps"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterTables sets the function that returns this broker's copies of lookup tables by name. It is called whenever
// metrics are read, until Shutdown has returned.
func (t *Telemetry) RegisterTables(list func() map[string]api.TableCopy) { t.tablesNow.Store(&list) }

func (i *instruments) makeTables(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	show(&i.tableReady, "wasmill.table.ready", "", "1 while stages can read this broker's copy of a lookup table.")
	show(&i.tableKeys, "wasmill.table.keys", "", "Rows in this broker's copy of a lookup table.")
	show(&i.tableSize, "wasmill.table.size", "By", "Keys and values in this broker's copy of a lookup table.")
	show(&i.tableLag, "wasmill.table.lag", "", "Offsets of a lookup table that this broker's copy has not read.")
	count(&i.tableLookups, "wasmill.table.lookups", "{lookup}", "Lookups in a table, by whether they found a row.")
}

func (t *Telemetry) collectTables(o metric.Observer) {
	list := t.tablesNow.Load()
	if list == nil {
		return
	}
	i, copies := &t.instruments, (*list)()
	for _, name := range slices.Sorted(maps.Keys(copies))[:min(len(copies), maxTransforms)] {
		c, table, ready := copies[name], attribute.String("table", name), int64(0)
		if c.State == api.TableReady {
			ready = 1
		}
		o.ObserveInt64(i.tableReady, ready, labels(table))
		o.ObserveInt64(i.tableKeys, c.Keys, labels(table))
		o.ObserveInt64(i.tableSize, c.Bytes, labels(table))
		o.ObserveInt64(i.tableLag, c.Lag, labels(table))
		o.ObserveInt64(i.tableLookups, c.Hits, labels(table, attribute.String("outcome", "hit")))
		o.ObserveInt64(i.tableLookups, c.Misses, labels(table, attribute.String("outcome", "miss")))
	}
}
