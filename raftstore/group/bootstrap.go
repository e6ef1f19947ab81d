package group

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

var (
	// ErrLogLost means that a group has voted but has neither log nor snapshot. Starting it would begin
	// an empty history under the old name: restore its files, or delete the rest of the group.
	ErrLogLost = errors.New("the group's log and snapshots are gone")
	// ErrHistoryGap means that the log begins after the end of the newest usable snapshot.
	ErrHistoryGap = errors.New("entries between the snapshot and the log are missing")
	// ErrVoteLost means that the stored term is older than the log or the snapshot, or is not there: the
	// stable store was lost or replaced by an older one, and with it perhaps a vote. This server could vote
	// a second time in one term, and two servers could lead in it.
	ErrVoteLost = errors.New("the stored term and vote are lost")
)

// bootstrap gives a group without history its first entry: a configuration with the founders as voters.
//
// Raft's own BootstrapCluster stores the term first and the entry second, and takes a term without an
// entry for existing state: after a crash between the two the group would have no voter and never elect a
// leader. Here the entry decides: without log, snapshot and vote the group has not begun, and bootstrap
// runs again. A vote is cast only after the entry is durable, so a vote without a log means that the log
// was lost. That holds for a server that joins a group too, if it votes only once the leader has seen that
// it has the log: it is added as a non-voter first. One that has joined may not have voted yet, while others
// count on what it has stored; MarkJoined says so.
//
// A log that is removed on purpose is noted before: see MarkLost.
//
// Founders that are several need not meet. Each writes the same entry, byte for byte, which is what Raft begins
// with: a log that all have agreed on before the first election. No order matters, and one that comes when others have
// long elected a leader is a follower that lacks entries, or that is sent a snapshot. If it was removed from the group
// before it came, the others refuse it their votes, since they know a newer configuration. A founder that has stored
// entries of a leader is in the place of one that has joined: MarkJoined keeps it from founding the group a second
// time, when its log is lost, and from voting for a server that lacks what it had acknowledged.
func bootstrap(o Options) error {
	last, err := o.Log.LastIndex()
	if err != nil {
		return readFailure("the last index", err)
	}
	newest, err := newestSnapshot(o.Snapshots)
	if err != nil || last > 0 || newest.Index > 0 {
		return err
	}
	if lost, err := storedLoss(o.Stable); err != nil || lost != (logEnd{}) {
		return err // it returns to its group: see withhold
	}
	if term, err := storedTerm(o.Stable, voteTermKey); err != nil || term > 0 {
		if err == nil {
			err = fmt.Errorf("it voted in term %d: %w", term, ErrLogLost)
		}
		return err
	}
	joined, err := storedTerm(o.Stable, joinedKey)
	if err == nil && joined > 0 {
		err = fmt.Errorf("it had entries of the group's leader: %w; remove this server from the group and let it join again under a new id", ErrLogLost)
	}
	if err != nil || o.Join {
		return err
	}
	return found(o)
}

// joinedKey is of a value that a server has which others have replicated entries to.
const joinedKey = "Joined"

// MarkJoined notes in the stable store, durably, that a server has entries of a leader, which are durable. From then
// on it does not start without them. What a snapshot includes others have agreed on without this server.
func MarkJoined(s raft.StableStore) error {
	if err := s.SetUint64([]byte(joinedKey), 1); err != nil {
		return fmt.Errorf("record that this server has joined: %w", err)
	}
	return nil
}

// found stores the first term and entry.
func found(o Options) error {
	const firstTerm = 1
	term, err := storedTerm(o.Stable, currentTermKey)
	if err != nil {
		return err
	}
	if term < firstTerm {
		if err := o.Stable.SetUint64([]byte(currentTermKey), firstTerm); err != nil {
			return fmt.Errorf("store the first term: %w", err)
		}
	}
	configuration := raft.Configuration{}
	for _, id := range slices.Sorted(slices.Values(o.Founders)) {
		configuration.Servers = append(configuration.Servers, raft.Server{Suffrage: raft.Voter, ID: id, Address: raft.ServerAddress(id)})
	}
	entry := &raft.Log{Index: 1, Term: firstTerm, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration)}
	if err := o.Log.StoreLog(entry); err != nil {
		return fmt.Errorf("store the first entry: %w", err)
	}
	// A log with relaxed flushing acknowledges entries before they are durable. The vote that follows is
	// durable at once and must not outlive this entry.
	if l, ok := o.Log.(interface{ Sync() error }); ok {
		if err := l.Sync(); err != nil {
			return fmt.Errorf("sync the first entry: %w", err)
		}
	}
	return nil
}

// Keys that raft uses in a stable store, and the error text by which it recognises a missing key.
const (
	currentTermKey   = "CurrentTerm"
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
	notFound         = "not found"
)

// storedTerm returns 0 if there is none. Like raft, it can tell a missing key from a failure by the text
// of the error only.
func storedTerm(s raft.StableStore, key string) (uint64, error) {
	term, err := s.GetUint64([]byte(key))
	if err == nil || err.Error() == notFound {
		return term, nil
	}
	return 0, readFailure(key, err)
}

// checkTerm compares the stored term with that of the newest entry. Raft stores a term before it takes an
// entry of it, and bootstrap does so too.
func checkTerm(s raft.StableStore, newest uint64) error {
	term, err := storedTerm(s, currentTermKey)
	if err != nil || term >= newest {
		return err
	}
	return fmt.Errorf("the stable store says term %d, the log has entries of term %d: %w; %s", term, newest, ErrVoteLost, voteRemedy)
}

// voteRemedy is what to do about ErrVoteLost.
const voteRemedy = "restore the stable store from the backup that has these files, or remove this server " +
	"from the group and let it join again under a new id"

// checkContinuity refuses a log that lacks entries after the newest usable snapshot, as when the snapshot
// that covered them is damaged and an older one took its place. Raft would panic.
func checkContinuity(log raft.LogStore, snapshots raft.SnapshotStore) error {
	first, err := log.FirstIndex()
	if err != nil {
		return readFailure("the first index", err)
	}
	newest, err := newestSnapshot(snapshots)
	if err != nil {
		return err
	}
	if first > newest.Index+1 {
		return fmt.Errorf("log begins at index %d, snapshot ends at %d: %w", first, newest.Index, ErrHistoryGap)
	}
	return nil
}
