package controller

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestAgreementComesFirst: a broker that is alone agrees with itself on what a command needs, when it needs it,
// so that until then an older version can still open the directory.
func TestAgreementComesFirst(t *testing.T) {
	f := openFixture(t, t.TempDir())
	f.propose(metadata.CreateTopic{Name: "a"})
	if v := f.Image().AgreedVersion(); v != metadata.FirstVersion {
		t.Fatalf("version %d is agreed on for nothing", v)
	}
	conditional := metadata.DeleteView{Name: "v", Expected: new(uint64)}
	if _, err := f.Propose(t.Context(), conditional); !errcode.Is(err, errcode.UnknownView) {
		t.Fatalf("got %v", err)
	}
	if v := f.Image().AgreedVersion(); v != metadata.FirstVersion {
		t.Fatalf("a refused command has raised the version to %d", v)
	}
	f.propose(metadata.AllocateProducerIDs{Count: 1, From: 1 << 40})
	if v, want := f.Image().AgreedVersion(), metadata.Needs(conditional); v != want {
		t.Errorf("version %d is agreed on, want %d", v, want)
	}
	for range 2 { // the second time from a snapshot
		f = f.reopen()
		if v, want := f.Image().AgreedVersion(), metadata.Needs(conditional); v != want {
			t.Errorf("after a restart version %d is agreed on, want %d", v, want)
		}
	}
}

// TestNothingUnknownIsProposedToOthers: what not all brokers of a cluster know is refused.
func TestNothingUnknownIsProposedToOthers(t *testing.T) {
	dir := t.TempDir()
	s, err := stable.Open(vfs.OS(), filepath.Join(dir, "stable.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	o := options(dir, s)
	if err := vfs.OS().MkdirAll(o.Dir); err != nil {
		t.Fatal(err)
	}
	log, err := boltlog.Open(vfs.OS(), filepath.Join(o.Dir, "log.db"), func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	replicatest.New("1", "2", "3").Seed(t, log, o.Stable)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	c, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Propose(t.Context(), metadata.DeleteView{Name: "v", Expected: new(uint64)})
	if !errcode.Is(err, errcode.UnsupportedVersion) || !strings.Contains(err.Error(), "upgrade all of them") {
		t.Errorf("got %v", err)
	}
	if _, err = c.Propose(t.Context(), metadata.CreateTopic{Name: "a"}); !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("what all of them know: %v", err)
	}
}

// TestNewerAgreementInTheLogStops: an older version of the broker does not go past it.
func TestNewerAgreementInTheLogStops(t *testing.T) {
	f := openFixture(t, t.TempDir())
	f.propose(metadata.CreateTopic{Name: "a"})
	_, err := f.execute(t.Context(), metadata.AgreeVersion{Version: metadata.KnownVersion + 1})
	if !errcode.Is(err, errcode.StorageFailed) || !strings.Contains(err.Error(), "agreed on version") || !strings.Contains(err.Error(), "run the version") {
		t.Fatalf("got %v", err)
	}
	again := f.dir
	f.close()
	s, err := stable.Open(vfs.OS(), filepath.Join(again, "stable.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	c, err := Open(options(again, s))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var code *errcode.Error
	if err := c.WaitReady(t.Context()); !errors.As(err, &code) || !strings.Contains(err.Error(), "agreed on version") {
		t.Errorf("after a restart: %v", err)
	}
}
