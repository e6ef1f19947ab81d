package backup

import (
	"testing"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
)

func TestRestoreKeepsTheGenerationOfARecovery(t *testing.T) {
	original := witness.SuccessorID("ORIGIN", 1003)
	id := must(RestoreOptions{}.newCluster(metadata.NewImage(), &Manifest{ClusterID: original}))(t).ClusterID()
	if witness.Generation(id) != 1003 || witness.Supersedes(witness.SuccessorID(id, 2005), original) {
		t.Errorf("a backup of cluster %s is restored as %s", original, id)
	}
}
