package controller

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// highestInLog returns the highest format version that a broker needs to read the whole log.
func highestInLog(t *testing.T, f *fixture) (highest int) {
	t.Helper()
	last, err := f.log.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	for index := last; index > 0; index-- {
		var entry raft.Log
		if f.log.GetLog(index, &entry) != nil || entry.Type != raft.LogCommand {
			continue
		}
		decoded, err := metadata.DecodeEntry(entry.Data)
		if err != nil {
			t.Fatal(err)
		}
		highest = max(highest, neededBy(decoded.Command))
	}
	return highest
}

// persistently repeats a command while the group has no stable leader.
func persistently(t *testing.T, f *fixture, c metadata.Command) (err error) {
	t.Helper()
	replicatest.Await(t, "a definite response", func() bool {
		_, err = f.Propose(t.Context(), c)
		return err == nil || !errcode.From(err).Code.Info().Retriable
	})
	return err
}

func TestRefusalLeavesNothingNewInTheLog(t *testing.T) {
	const old = metadata.StateVersion
	bs := newBrokers(t, 3)
	outdated := register("3")
	outdated.Knows = old
	if err := persistently(t, bs.leader(), outdated); err != nil {
		t.Fatal(err)
	}
	for _, id := range []raft.ServerID{"1", "2"} {
		if err := bs.broker(id).Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, c := range []metadata.Command{metadata.MarkTierStore{Directory: "d", Mark: 1}, metadata.AgreeVersion{Version: old + 1}} {
			if err := persistently(t, bs.broker(id), c); !errcode.Is(err, errcode.UnsupportedVersion) {
				t.Errorf("%T at broker %s: %v", c, id, err)
			}
		}
	}
	if err := persistently(t, bs.leader(), register("3")); err != nil {
		t.Fatal(err)
	}
	if err := persistently(t, bs.broker("2"), metadata.MarkTierStore{}); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("an invalid command: %v", err)
	}
	if highest := highestInLog(t, bs.leader()); highest > old {
		t.Errorf("the log needs format version %d", highest)
	}
}

func TestHoldLastsUntilItIsReleased(t *testing.T) {
	f := openFixture(t, t.TempDir())
	f.format.hold.Store(metadata.ConnectorVersion)
	f.propose(metadata.AgreeVersion{Version: metadata.ConnectorVersion})
	tiered := metadata.MarkTierStore{Directory: "d", Mark: 1}
	if _, err := f.Propose(t.Context(), tiered); !errcode.Is(err, errcode.UnsupportedVersion) {
		t.Fatalf("during the hold: %v", err)
	}
	if highest := highestInLog(t, f); highest != metadata.ConnectorVersion {
		t.Errorf("the log needs format version %d", highest)
	}
	f.Format().Release()
	f.propose(tiered)
	f.format.hold.Store(metadata.ConnectorVersion) // as after a restart with the same settings
	if limit := f.Format().Limit(); limit != metadata.TierVersion {
		t.Errorf("a hold below the agreed version gives the limit %d", limit)
	}
}

func TestRaiseGoesAsFarAsAllBrokersAccept(t *testing.T) {
	f := openFixture(t, t.TempDir())
	for _, step := range []struct{ knows, want int }{
		{metadata.FloorVersion - 1, 3}, // the registration needs that
		{metadata.FloorVersion, metadata.FloorVersion},
		{metadata.KnownVersion + 1, metadata.KnownVersion},
	} {
		self := register(string(f.options.ID))
		self.Knows = step.knows
		f.propose(self)
		err := f.Format().Raise(t.Context())
		if got := f.Image().AgreedVersion(); got != step.want || (err != nil) != (step.want < metadata.FloorVersion) {
			t.Errorf("a broker that knows version %d gives version %d: %v", step.knows, got, err)
		}
	}
}
