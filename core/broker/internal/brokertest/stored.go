package brokertest

import (
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// EditStored changes the metadata of a closed single broker in place, to imitate what an earlier release has stored.
func EditStored(t *testing.T, dataDir string, edit func(*metadata.Image)) {
	t.Helper()
	dir := datadir.At(dataDir)
	votes, err := stable.Open(vfs.OS(), dir.Stable())
	if err != nil {
		t.Fatal(err)
	}
	meta, err := controller.Open(controller.Options{
		Dir: dir.Metadata(), FS: vfs.OS(), ID: "1", Stable: votes.Group(controller.GroupName),
		Transport: func(string) group.Transport { return transport.NewLocal("1") },
	})
	if err != nil {
		t.Fatal(errors.Join(err, votes.Close()))
	}
	if err = meta.WaitReady(t.Context()); err == nil {
		edit(meta.Image())
		_, err = meta.Propose(t.Context(), metadata.AllocateProducerIDs{Count: 1}) // Close takes a snapshot after a change
	}
	if err := errors.Join(err, meta.Close(), votes.Close()); err != nil {
		t.Fatal(err)
	}
}
