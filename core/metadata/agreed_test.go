package metadata

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// TestNewCommandsNeedAgreement pins what a cluster of the first version knows. A command that comes later, or a
// later version of one, must not be added here, but to agreedSince.
func TestNewCommandsNeedAgreement(t *testing.T) {
	const first = "add_module 1, agree_version 1, allocate_producer_ids 1, alter_topic 1, create_topic 1, delete_derivation 1, " +
		"delete_module 1, delete_pipeline 1, delete_topic 1, delete_view 1, put_derivation 1, put_view 1, set_cluster_info 1, set_pipeline 1"
	var known []string
	for _, kind := range slices.Sorted(maps.Keys(decoders)) {
		for version := 1; version <= newest(kind); version++ {
			needs := max(FirstVersion, agreedSince[kind][version])
			if needs == FirstVersion {
				known = append(known, fmt.Sprint(kind, " ", version))
			}
			if needs > KnownVersion {
				t.Errorf("%s %d needs version %d, which no broker knows", kind, version, needs)
			}
		}
	}
	if got := strings.Join(known, ", "); got != first {
		t.Errorf("without agreement these are proposed:\n%s\nwant\n%s", got, first)
	}
	for _, tt := range []struct {
		command Command
		want    int
	}{
		{CreateTopic{Name: "a"}, 1}, {DeleteView{Name: "v"}, 1}, {DeleteView{Name: "v", Expected: new(uint64)}, 2}, {SettleDerivation{}, 2},
		{SetPipeline{Stages: []Stage{{Module: "m"}}}, 1}, {SetPipeline{Stages: []Stage{{Module: "m", Limits: StageLimits{FuelPerRecord: 1}}}}, 2}, {SettleDerivation{Keep: []uint64{1}}, 2},
		{RegisterBroker{}, 3}, {CreateTopic{Replicas: [][]string{{"1"}}}, 3}, {AlterTopic{Replication: 2}, 3}, {AlterTopic{Partitions: 2}, 1},
		{PutView{Stages: []Stage{{Capabilities: []string{}}}}, 4},
		{PutDerivation{StartFrom: "moon"}, 1}, {PutDerivation{Begin: "7"}, 3}, {AlterDerivation{}, 3}, {SetPipeline{Candidate: &Candidate{}}, 3},
	} {
		if got := Needs(tt.command); got != tt.want {
			t.Errorf("%#v needs version %d, want %d", tt.command, got, tt.want)
		}
	}
}

// TestAgreedVersionOnlyGrows: brokers of the agreed version are there to stay.
func TestAgreedVersionOnlyGrows(t *testing.T) {
	image := build(t, CreateTopic{Name: "a"})
	if image.AgreedVersion() != FirstVersion {
		t.Errorf("without agreement it is %d", image.AgreedVersion())
	}
	for _, version := range []int{1, 2, 1, 2} {
		next, result, err := Apply(image, Entry{noon, AgreeVersion{Version: version}})
		if err != nil || next.AgreedVersion() != max(image.AgreedVersion(), version) || result.Changed != (version > image.AgreedVersion()) {
			t.Fatalf("after %d, version %d: %d, %+v, %v", image.AgreedVersion(), version, next.AgreedVersion(), result, err)
		}
		image = next
	}
	if _, _, err := Apply(image, Entry{noon, AgreeVersion{Version: KnownVersion + 1}}); !errcode.Is(err, errcode.UnsupportedVersion) {
		t.Errorf("a version that is not known: %v", err)
	}
	restored, err := DecodeImage(encode(t, image))
	if err != nil || restored.AgreedVersion() != 2 {
		t.Errorf("restored: %v", err)
	}
}

// TestNewerAgreementIsRefused: its log may have commands that this broker does not know.
func TestNewerAgreementIsRefused(t *testing.T) {
	image := build(t, CreateTopic{Name: "a"})
	image.agreed = KnownVersion + 1
	_, err := DecodeImage(encode(t, image))
	if !errors.Is(err, ErrSnapshotVersion) || !strings.Contains(err.Error(), "start a broker that supports it") {
		t.Errorf("got %v", err)
	}
}
