package state

// change is the value that an entry had before it was set.
type change struct {
	entry    entryID
	before   block
	fromBase bool // before was unchanged since the last checkpoint
}

// undoLog has the changes since the last commit. A module often rewrites one large value for each record, so the log releases
// the values that no mark can return to.
type undoLog struct {
	changes []change
	pinned  int // the latest mark
	call    int // where the changes of the current call begin
}

// mark returns a point that stays valid until a commit, or a truncation before it.
func (u *undoLog) mark() int {
	u.pinned, u.call = len(u.changes), len(u.changes)
	return u.pinned
}

// beginCall returns a point that is valid until its next call.
func (u *undoLog) beginCall(entries *entrySet) int {
	kept := u.call
	for _, c := range u.changes[u.call:] {
		e := entries.at(c.entry)
		if at := int(e.logged); u.pinned <= at && at < kept && u.changes[at].entry == c.entry {
			entries.release(c.before)
			continue
		}
		u.changes[kept], e.logged = c, int32(kept)
		kept++
	}
	u.truncate(kept)
	u.call = kept
	return kept
}

func (u *undoLog) truncate(point int) {
	u.changes, u.pinned, u.call = u.changes[:point], min(u.pinned, point), min(u.call, point)
}
