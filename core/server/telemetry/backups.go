package telemetry

import (
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/metric"
)

// RegisterBackups sets the function that returns the time of the last complete backup, or the zero time. It is called whenever
// metrics are read, until Shutdown has returned.
func (t *Telemetry) RegisterBackups(last func() time.Time) { t.instruments.backups.last.Store(&last) }

type backupInstruments struct {
	last atomic.Pointer[func() time.Time]
	age  gauge
}

func (i *backupInstruments) make(show func(into *gauge, name, unit, help string)) {
	show(&i.age, "wasmill.backup.age", "s", "Time since the cut of the last complete backup; absent before the first one.")
}

func (i *backupInstruments) collect(o metric.Observer) {
	last := i.last.Load()
	if last == nil {
		return
	}
	if at := (*last)(); !at.IsZero() {
		o.ObserveInt64(i.age, max(int64(time.Since(at)/time.Second), 0))
	}
}
