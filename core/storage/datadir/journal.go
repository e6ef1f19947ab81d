package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/wasmill/wasmill/raftstore/log"
)

// OpenJournal replays the journal that a crash has left. It must precede any use of the partitions' logs. size is that
// of a new journal; 0 creates none.
func OpenJournal(d *Dir, size int64, logger *slog.Logger) (*log.Journal, error) {
	if _, err := d.fs.Stat(d.Journal()); errors.Is(err, fs.ErrNotExist) && d.info.Format == journalFormat {
		logger.Warn("the journal is missing; if it was removed or not copied, acknowledged records may be lost",
			"file", d.Journal())
	}
	j, err := log.OpenJournal(d.fs, d.Journal(), log.JournalOptions{Bytes: size, Guard: d.guardJournal, Logger: logger})
	if errors.Is(err, log.ErrJournalDamaged) {
		return nil, fmt.Errorf("%w; move the file away and run 'wasmill log verify': after a power loss, "+
			"partitions without another replica may lack records or need a restore", err)
	}
	return j, err
}

// DiscardJournal durably removes a journal that cannot be replayed.
func DiscardJournal(d *Dir) error {
	if err := errors.Join(d.fs.Remove(d.Journal()), d.fs.SyncDir(d.Root())); err != nil {
		return fmt.Errorf("discard the journal: %w", err)
	}
	return d.guardJournal(false)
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
