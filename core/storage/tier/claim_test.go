package tier

import (
	"context"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

var claimed = Cluster{Name: "c", Delay: time.Minute}

const tokenFile = "/tokens"

// process is a broker's access to a store, with the disk that has its tokens.
type process struct {
	*Store
	t    *testing.T
	disk vfs.FS
}

func firstProcess(t *testing.T) process {
	objects := &objectstore.Store{Backend: objectstore.Directory{FS: vfs.NewMem(), Root: "/t"}, Location: "/t", Timeout: time.Minute}
	return process{Store: &Store{Options: Options{Objects: objects}}, t: t}.on(vfs.NewMem())
}

// on starts a process with the same store.
func (p process) on(disk vfs.FS) process {
	claim := &ClaimOptions{FS: disk, File: tokenFile, Directory: func() string { return "d" }, Original: func() error { return nil }}
	return process{NewStore(p.t.Context(), Options{Objects: p.Objects, Claim: claim, Logger: slog.New(slog.DiscardHandler)}), p.t, disk}
}

// snapshot returns a process on a block-level copy of the disk.
func (p process) snapshot() process {
	text, err := vfs.ReadFile(p.disk, tokenFile)
	check(p.t, err)
	disk := vfs.NewMem()
	check(p.t, vfs.ReplaceFileSynced(disk, tokenFile, text))
	return p.on(disk)
}

// expect lets a maintenance interval pass, and checks whether the process may then delete.
func (p process) expect(owns bool) {
	p.t.Helper()
	<-time.After(claimed.Delay / 2)
	if err := p.delete(p.t.Context(), claimed, "c/object"); owns && err != nil || !owns && !errcode.Is(err, errcode.DirectoryCopied) {
		p.t.Fatalf("a deletion returns %v", err)
	}
}

func TestOutdatedSnapshotLeavesTheOriginalAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := firstProcess(t)
		original.expect(true)
		live := original.snapshot()
		original.expect(true)
		live.expect(false)
		for range 2 * keptTokens {
			stopped := original.snapshot()
			original = original.on(original.disk)
			original.expect(true)
			stopped.expect(false)
		}
		original.on(vfs.NewMem()).expect(false) // a copy that is older than the first claim
		original.expect(true)
	})
}

// takeOver takes the claim in the cluster's own directory.
func (p process) takeOver() error {
	if _, err := p.Adoptable(p.t.Context(), Successor{Directories: []string{claimed.Name}, Runs: []uint64{p.Run()}}); err != nil {
		return err
	}
	return p.Seize(p.t.Context(), claimed)
}

func TestCurrentSnapshotStopsBothUntilATakeOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := firstProcess(t)
		original.expect(true)
		clone := original.snapshot()
		clone.expect(true)
		original.expect(false)
		clone.expect(false)
		original.expect(false)

		check(t, original.takeOver())
		clone.expect(false)
		original.expect(true)
		if err := clone.takeOver(); !errcode.Is(err, errcode.RequestTimedOut) {
			t.Fatalf("a take-over before the claim expires: %v", err)
		}
		original.expect(true)
		if err := clone.takeOver(); !errcode.Is(err, errcode.DirectoryCopied) {
			t.Fatalf("a take-over from a running holder: %v", err)
		}
		<-time.After(claimIntervals * claimed.Delay)
		check(t, clone.takeOver())
		check(t, clone.takeOver()) // its own claim is no obstacle
		original.on(original.disk).expect(false)
		clone.expect(true)
	})
}

func TestSuccessorsLockTheirOriginOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost, ctx := firstProcess(t), t.Context()
		lost.expect(true)
		survivor := lost.on(vfs.NewMem())
		survivor.claim.Directory = func() string { return "other" }
		recovered := Cluster{Name: "c", FirstTerm: 7, Delay: claimed.Delay}
		check(t, survivor.prove(ctx, recovered))
		lost.expect(false)

		restored := lost.on(vfs.NewMem())
		restored.Marks = func() []Mark { return nil }
		adoptable := func() ([]string, error) {
			return restored.Adoptable(ctx, Successor{Directories: []string{"c", "never-tiered"}})
		}
		if _, err := adoptable(); !errcode.Is(err, errcode.RequestTimedOut) {
			t.Fatalf("the adoption of a running cluster: %v", err)
		}
		<-time.After(claimIntervals * claimed.Delay)
		if origins, err := adoptable(); err != nil || len(origins) != 1 {
			t.Fatal(origins, err)
		}
		check(t, restored.Adopt(ctx, "r", "c"))
		if err := survivor.prove(ctx, recovered); !errcode.Is(err, errcode.DirectoryCopied) {
			t.Errorf("the adopted cluster: %v", err)
		}
		check(t, restored.prove(ctx, Cluster{Name: "r", Delay: claimed.Delay}))
		if _, err := adoptable(); !errcode.Is(err, errcode.RequestTimedOut) {
			t.Errorf("a second adoption while the first successor runs: %v", err)
		}
		<-time.After(claimIntervals * claimed.Delay)
		if origins, err := adoptable(); err != nil || !slices.Equal(origins, []string{"c", "r"}) {
			t.Error(origins, err)
		}
	})
}

func TestOriginalWithoutAClaimIsReplacedOnlyByForce(t *testing.T) {
	p, ctx := firstProcess(t), t.Context()
	check(t, p.Register(ctx, "c", 1))
	for _, force := range []bool{false, true} {
		_, err := p.Adoptable(ctx, Successor{Directories: []string{"c"}, Force: force})
		if force && err != nil || !force && !errcode.Is(err, errcode.DirectoryCopied) {
			t.Errorf("force is %v: %v", force, err)
		}
	}
}

// The original has no claim, so only its later objects expose the snapshot.
func TestLaterObjectStopsAllDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx, cluster := firstProcess(t), t.Context(), claimed
		check(t, p.Register(ctx, cluster.Name, 7))
		nextTopic := uint64(7)
		known := func(id uint64) bool { return id < nextTopic }
		cluster.Refresh = func(context.Context) error { nextTopic = 8; return nil }
		check(t, p.CheckTopics(ctx, cluster, known)) // the metadata was only behind
		p.expect(true)

		check(t, p.Register(ctx, cluster.Name, 8))
		if err := p.CheckTopics(ctx, cluster, known); !errcode.Is(err, errcode.DirectoryCopied) {
			t.Fatal(err)
		}
		p.expect(false)
		p = p.on(p.disk) // a restart, after which the copy's own metadata may know the id
		p.expect(false)
		if err := p.Seize(ctx, cluster); !errcode.Is(err, errcode.DirectoryCopied) {
			t.Errorf("a take-over returns %v", err)
		}
		check(t, p.Objects.Delete(ctx, "c/topics/8"))
		p.expect(true)
	})
}

func TestClaimFormatsGolden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := firstProcess(t)
		p.claim.run = 7
		check(t, p.prove(t.Context(), Cluster{Name: "c", FirstTerm: 3, Delay: time.Minute}))
		check(t, p.Adopt(t.Context(), "c", "b"))
		for name, want := range map[string]string{
			"c/store-claims/d":   `{"run":7,"serial":1,"until":"2000-01-01T00:01:31Z"}`,
			"c/store-succession": `{"first_term":3}`,
			"b/store-succession": `{"adopted_by":"c"}`,
		} {
			if got, err := p.Objects.Get(t.Context(), nil, name, maxJSONBytes); err != nil || string(got) != want {
				t.Errorf("%s is %s, %v", name, got, err)
			}
		}
		if got, err := vfs.ReadFile(p.disk, tokenFile); err != nil || string(got) != `[{"run":7,"serial":1}]` {
			t.Errorf("the file is %s, %v", got, err)
		}
	})
}

func TestAuditFindsAnObjectBelowAnIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, ctx, cluster := newHistory(t, 1<<20), t.Context(), Cluster{Name: "c", AuditEvery: time.Minute}
		h.add(1)
		name, objects := h.Remote.objectName(h.Manifest, h.Manifest.Extents[0]), h.Remote.store.Objects
		for range 2 * fanout {
			h.add(1)
		}
		a := auditor{remote: h.Remote}
		audit := func(logStart int64) error {
			<-time.After(cluster.AuditEvery)
			return a.run(ctx, cluster, State{Manifest: h.Manifest, LogStart: logStart})
		}
		check(t, audit(0))
		data, err := objects.Get(ctx, nil, name, BlockBytes)
		check(t, err)
		for problem, damage := range map[string]func() error{
			"is missing":   func() error { return objects.Delete(ctx, name) },
			"is truncated": func() error { return objects.Put(ctx, name, data[:len(data)-1]) },
		} {
			check(t, damage())
			for range 2 {
				if err := audit(0); err == nil || !strings.Contains(err.Error(), path.Base(name)+" in the tier store /t "+problem) {
					t.Fatalf("an object that %s: %v", problem, err)
				}
			}
			check(t, audit(1)) // after a purge
			check(t, objects.Put(ctx, name, data))
			check(t, audit(0))
		}
	})
}
