package deadletter_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

func TestALetterIsNotReplayedAfterItsRecordWasDerivedAgain(t *testing.T) {
	const refusal = "replayed or re-created"
	s := start(t, t.TempDir())
	rederive := func(from string) {
		_, err := s.b.AlterDerivation(t.Context(), "d", api.DerivationChange{StartFrom: from}, nil)
		s.must(err)
	}
	s.derive("0 1")
	brokertest.Put(t, s.b, "in", 0, value)
	brokertest.Await(t, s.b, "dead", 0, "ere-12")
	rederive("earliest")
	brokertest.ReadN(t, s.b, "dead", 0, 2)
	s.replay(0, toIn, api.ReplayRejected, refusal)
	s.replay(1, toIn, api.ReplayDeadLettered, "")
	s.derive("0 9")
	s.replay(2, toIn, api.ReplayStored, "") // an update begins no new run

	rederive("earliest")
	brokertest.ReadN(t, s.b, "out", 0, 2)
	s.replay(0, toOut, api.ReplayRejected, refusal)
	s.replay(0, api.Replay{Destination: "out", FromStage: new(1)}, api.ReplayRejected, refusal)
	s.forge("ere-45", "error.code=7 stage=0 module=byte0@1 topic=in partition=0 offset=0 derivation=d") // of an earlier release
	s.replay(3, toIn, api.ReplayRejected, refusal)

	s.must(s.b.DeleteDerivation(t.Context(), "d", nil))
	s.derive("0 9")
	brokertest.ReadN(t, s.b, "out", 0, 3)
	s.replay(0, toIn, api.ReplayRejected, refusal)
	s.replay(0, api.Replay{Destination: "in", Again: true}, api.ReplayStored, "")
	s.has("out", "ere-12", "ere-12", "ere-12", "ere-12")
}
