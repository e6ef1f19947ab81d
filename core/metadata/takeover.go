package metadata

import (
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// The beginnings of Connector.Halted after a recovery and after a restore.
const (
	haltedByRecovery = "the cluster was recovered"
	haltedByRestore  = "the cluster was restored"
)

// TakeOver makes a cluster the successor of all its copies. Any of them may have continued after this one was taken, so
// the cluster skips the ids that they may have issued, and moves to a directory in the tier store that none has used. It
// also resumes the connectors that a recovery or a restore has halted.
type TakeOver struct {
	Copy      uint64 `json:"copy"`      // the new Lineage.Copy
	Directory string `json:"directory"` // of the cluster in the store, with that number
}

func (TakeOver) kind() (string, int) { return "take_over", 1 }

func (c TakeOver) apply(next *Image, at time.Time) (Result, error) {
	if c.Copy == 0 || c.Directory == "" {
		return Result{}, errcode.New(errcode.InvalidRequest, "a take-over needs a number and a directory")
	}
	if c.Copy == (Lineage{next}).Copy() {
		return Result{}, nil
	}
	lineage := Lineage{next}
	lineage.skipIssued()
	lineage.continueFrom(lineage.Name())
	next.counters = next.counters.With(copyCounter, c.Copy).With(tookOverCounter(c.Directory), uint64(at.UnixMilli()))
	for _, k := range (Connectors{next}).List() {
		if !k.Creator.Deleted && (strings.HasPrefix(k.Halted, haltedByRecovery) || strings.HasPrefix(k.Halted, haltedByRestore)) {
			if _, err := (AlterConnector{Kind: k.Kind, Name: k.Name}).apply(next, at); err != nil {
				return Result{}, err
			}
		}
	}
	return Result{Changed: true}, nil
}

func tookOverCounter(directory string) string { return counterKey("took-over", directory) }

// TookOverAt returns the time of the TakeOver that gave the cluster a directory, or zero. It does not pass to a restored
// cluster, which has another directory.
func (l Lineage) TookOverAt(directory string) time.Time {
	if ms := l.Image.counters.Get(tookOverCounter(directory)); ms != 0 {
		return time.UnixMilli(int64(ms)).UTC()
	}
	return time.Time{}
}
