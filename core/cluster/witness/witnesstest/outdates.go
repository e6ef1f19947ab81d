// Package witnesstest lets tests wait until a copy of a data directory is known to be outdated.
package witnesstest

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Outdates reports whether the broker with the data directory at witness has saved a later epoch of a broker than backup has.
func Outdates(witness, backup, broker string) bool {
	return epochsIn(witness).Peers[broker].Seen.Epoch > epochsIn(backup).Epoch
}

type epochs struct {
	Epoch uint64
	Peers map[string]struct{ Seen struct{ Epoch uint64 } }
}

// epochsIn is zero for a directory that has none yet.
func epochsIn(dir string) (e epochs) {
	text, _ := os.ReadFile(filepath.Join(dir, "epochs.json"))
	_ = json.Unmarshal(text, &e)
	return e
}
