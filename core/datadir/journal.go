package datadir

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/wasmill/wasmill/raftstore/log"
)

// OpenJournal replays the journal that a crash has left. It must precede any use of the partitions' logs. size is that
// of a new journal; 0 creates none.
func OpenJournal(d *Dir, size int64, logger *slog.Logger) (*log.Journal, error) {
	j, err := log.OpenJournal(d.fs, d.Journal(), log.JournalOptions{Bytes: size, Guard: d.guardJournal, Logger: logger})
	if errors.Is(err, log.ErrJournalDamaged) {
		return nil, fmt.Errorf("%w; in a cluster, replace this broker's disk; otherwise remove the file, "+
			"which can lose the records of the last seconds before the crash", err)
	}
	return j, err
}

func (d *Dir) guardJournal(exists bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	info := d.info
	if info.Format = format; exists {
		info.Format = journalFormat
	}
	if info == d.info {
		return nil
	}
	return d.writeFormat(info)
}
