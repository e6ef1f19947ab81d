package reconcile

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// oldMetadata is what a broker has that was away, until it asks for the newest.
type oldMetadata struct {
	image, newest *metadata.Image
	failure       error
}

func (m *oldMetadata) Image() *metadata.Image { return m.image }

func (m *oldMetadata) Refresh(context.Context) error {
	if m.failure == nil {
		m.image = m.newest
	}
	return m.failure
}

func (m *oldMetadata) WaitChange(ctx context.Context, _ *metadata.Image) (*metadata.Image, metadata.Changes, error) {
	<-ctx.Done()
	return nil, metadata.Changes{}, ctx.Err()
}

// applied is the metadata after some commands.
func applied(t *testing.T, image *metadata.Image, commands ...metadata.Command) *metadata.Image {
	t.Helper()
	for _, c := range commands {
		next, _, err := metadata.Apply(image, metadata.Entry{At: time.Unix(1, 0), Command: c})
		if err != nil {
			t.Fatalf("%#v: %v", c, err)
		}
		image = next
	}
	return image
}

// TestReplicaOfOldMetadata: a broker comes back with metadata by which a replica that it has is to be elsewhere. It was
// given back to this broker since: the others may count on what it has. Nor is anything deleted while the newest metadata is
// not to be had.
func TestReplicaOfOldMetadata(t *testing.T) {
	image := metadata.NewImage()
	for _, id := range []string{"1", "2"} {
		image = applied(t, image, metadata.RegisterBroker{ID: id, Incarnation: id, Peer: "a:1", HTTP: "a:2", Knows: metadata.KnownVersion})
	}
	old := applied(t, image, metadata.CreateTopic{Name: "t", Partitions: 1, Replication: 1, Replicas: [][]string{{"1"}}})
	topicID := old.Topic("t").ID
	moved := applied(t, old, metadata.MoveReplicas{Topic: topicID, Partition: 0, Target: []string{"2"}})
	for name, test := range map[string]struct {
		newest     *metadata.Image
		failure    error
		kept, left bool
	}{
		"moved back":            {moved, nil, true, false},
		"still elsewhere":       {old, nil, false, false},
		"the newest is unknown": {moved, context.DeadlineExceeded, true, true},
	} {
		fsys := vfs.OS()
		dir, err := datadir.Open(fsys, t.TempDir(), "test", "2")
		if err != nil {
			t.Fatal(err)
		}
		groups, err := stable.Open(fsys, dir.Stable())
		if err != nil {
			t.Fatal(err)
		}
		gone := catalog.NewTopic(old.Topic("t"))
		files := dir.Partition(gone.DirTopic(), 0)
		if err := fsys.MkdirAll(files); err != nil {
			t.Fatal(err)
		}
		r := NewReconciler(Reconciler{
			Meta:   &oldMetadata{image: old, newest: test.newest, failure: test.failure},
			Opener: &Opener{ID: "2", FS: fsys, Dir: dir, Stable: groups}, Logger: slog.New(slog.DiscardHandler),
		})
		r.applied, r.departing = old, []departure{{topic: gone}}
		r.depart(t.Context())
		_, err = fsys.Stat(files)
		if kept := !errors.Is(err, fs.ErrNotExist); kept != test.kept || (len(r.departing) > 0) != test.left {
			t.Errorf("%s: the files are kept: %v; to be tried again: %v", name, kept, r.departing)
		}
		if err := groups.Close(); err != nil {
			t.Error(err)
		}
	}
}
