package group

import (
	"github.com/hashicorp/raft"
)

// MarkRestored prepares the stable store of a server whose log and snapshot come from a backup and end in the given
// term. If the server loses them, it does not found the group again.
func MarkRestored(s raft.StableStore, term uint64) error {
	if err := storeTerm(s, term); err != nil {
		return err
	}
	return MarkJoined(s)
}
