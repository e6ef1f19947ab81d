package intake_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func newSite(t *testing.T, partitions int32) *site {
	t.Helper()
	t.Parallel()
	s := &site{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", partitions)
	return s
}

func (s *site) wantValues(topic string, want ...string) {
	s.t.Helper()
	if got := brokertest.ReadN(s.t, s.Broker, topic, 0, len(want)); !slices.Equal(got, want) {
		s.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// putStamped writes records as the HTTP API does if they have no timestamps.
func (s *site) putStamped(topic string, times ...int64) {
	s.t.Helper()
	for _, at := range times {
		records := event(0, at, `{"u":1}`)
		records[0].Attributes = record.BrokerTime
		_, err := s.ProduceRecords(s.t.Context(), topic, records)
		s.must(err)
	}
}

func TestDefaultGraceAndDeadLetters(t *testing.T) {
	s := newSite(t, 1)
	s.derive("in", "counts", 0, s.builtin("aggregate", `{"size":"1m"}`))
	s.put("in", 0, "1", 0, minute+9999, 1, minute+10_000)
	s.put("in", 0, `"late"`, 2)
	s.put("in", 0, "1", 3*minute)
	s.wantCounts("counts", 2, 2)
	s.wantValues("dead-letters.derivation.counts", `"late"`)
}

func TestOnlyBrokerTimestampsAwaitTheClock(t *testing.T) {
	s := newSite(t, 1)
	s.derive("in", "counts", 0, s.builtin("aggregate", `{"size":"1m"}`))
	s.putStamped("in", 0)
	s.awaitReason("counts", "a later record, or the idle timeout")
	s.put("in", 0, "1", 2*minute)
	s.wantCounts("counts", 1)
	replicatest.Await(t, "the window waits only for a record", func() bool {
		d, err := s.Derivation(t.Context(), "counts")
		return err == nil && d.Progress[0].WaitingFor == "a later record"
	})
}

func TestBrokerTimestampsAreNeverLate(t *testing.T) {
	s := newSite(t, 1)
	s.derive("in", "counts", 0, s.builtin("aggregate", `{"gap":"1m","grace":"0s"}`))
	s.putStamped("in", 30_000, 0, 20_000, 5*minute)
	s.wantCounts("counts", 3)
}

func TestFutureTimestampClosesNoWindow(t *testing.T) {
	future := time.Now().Add(50*time.Minute).UnixMilli() - epoch
	for name, c := range map[string]struct {
		by      string
		retimed bool
	}{"by key": {by: "key"}, "repartitioned": {by: "value.u"}, "computed": {by: "key", retimed: true}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 2)
			stages := []api.Stage{s.builtin("aggregate", `{"size":"1m","by":"`+c.by+`"}`)}
			if c.retimed {
				stages = slices.Insert(stages, 0, s.builtin("compute", `{"timestamp":"value.at"}`))
			}
			brokertest.MakeTopic(t, s.Broker, "counts", 1)
			_, _, err := s.PutDerivation(t.Context(), "counts", api.DerivationSpec{Topic: "in", Output: "counts", Stages: stages}, nil)
			s.must(err)
			own := record.PartitionForKey([]byte("k"), 2)
			if c.by != "key" {
				s.put("in", 1-own, `{"u":1}`, 10*minute)
			}
			for _, at := range []int64{0, future, 1, 2, 2 * minute} {
				stamp := at
				if c.retimed {
					stamp = time.Now().UnixMilli() - epoch
				}
				s.put("in", own, fmt.Sprintf(`{"u":1,"at":%d}`, epoch+at), stamp)
			}
			s.wantCounts("counts", 3)
		})
	}
}

func TestEqualTimestampsFollowTheLog(t *testing.T) {
	s := newSite(t, 2)
	s.derive("in", "picks", 0, s.builtin("aggregate", `{"by":"value.u","first":["v"],"last":["v"]}`))
	s.derive("in", "latest", 0, s.builtin("aggregate", `{"by":"value.u","size":"1m","top_records":4,"rank_by":"timestamp"}`))
	value := func(v int) string { return fmt.Sprintf(`{"u":1,"v":%d}`, v) }
	for i, e := range [][2]int{{1, 9}, {1, 2}, {0, 5}, {0, 3}} {
		s.put("in", int32(e[0]), value(e[1]), 0)
		brokertest.ReadN(t, s.Broker, "picks", 0, i+1)
	}
	if got, want := brokertest.ReadN(t, s.Broker, "picks", 0, 4)[3], `{"count":4,"first":{"v":5},"last":{"v":2}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	s.put("in", 0, value(0), 2*minute)
	s.put("in", 1, value(0), 2*minute)
	s.wantValues("latest", fmt.Sprintf(`{"start":%d,"end":%d,"top":[%s,%s,%s,%s]}`, epoch, epoch+minute, value(2), value(9), value(3), value(5)))
}
