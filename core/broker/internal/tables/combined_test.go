package tables_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
)

// exceedQuota makes the table of a broker with MaxTableBytes 100 unusable, and returns the function that ends that.
func (s site) exceedQuota() (restore func()) {
	s.put("large", strings.Repeat("x", 101))
	s.awaitTable("the table is over its quota", func(table *api.Table) bool { return table.State == api.TableOverQuota })
	return func() {
		s.put("large", tombstone)
		s.awaitTable("the table is ready", func(table *api.Table) bool { return table.State == api.TableReady })
	}
}

func TestOffsetsBehindAnOpenTransactionAreLag(t *testing.T) {
	s := start(t, broker.Options{}, 1)
	s.view()
	txn, err := s.InitTransactions(t.Context(), "writer", api.TransactionInit{})
	s.must(err)
	_, err = s.ProduceRecordsIn(t.Context(), txn, "rows", records(0, 1, "open", "1"))
	s.must(err)
	s.put("committed", "2")
	if table := s.awaitTable("the table is ready", func(table *api.Table) bool { return table.State == api.TableReady }); table.Lag != 2 {
		t.Errorf("the lag is %d, want 2", table.Lag)
	}
	_, err = s.CommitTransaction(t.Context(), "writer", txn, "", nil)
	s.must(err)
	s.awaitTable("the lag is gone", func(table *api.Table) bool { return table.Lag == 0 && table.Keys == 2 })
}

func TestAnUnusableTableStopsACanaryButNotAShadow(t *testing.T) {
	s := start(t, broker.Options{MaxTableBytes: 100}, 1)
	try := func(percent int) {
		candidate := &api.CandidateSpec{Stages: []api.Stage{s.stage}, Percent: percent}
		_, _, err := s.SetPipeline(t.Context(), "probes", api.PipelineSpec{Candidate: candidate}, nil)
		s.must(err)
	}
	s.put("a", "1")
	try(0)
	restore := s.exceedQuota()
	_, err := s.ProduceRecords(t.Context(), "probes", records(0, 1, "a", missing))
	s.must(err)
	try(100)
	_, err = s.ProduceRecords(t.Context(), "probes", records(0, 1, "a", missing))
	wantError(t, err, errcode.TableUnavailable, "--max-table-bytes")
	restore()
	s.probe("a")
	brokertest.Await(t, s.Broker, "probes", 0, missing, "1")
}

func TestDerivedRecordsWaitForTheTableOfTheirDestination(t *testing.T) {
	s := start(t, broker.Options{MaxTableBytes: 100}, 1)
	s.put("a", "1")
	s.stage.OnError = api.OnErrorDrop
	_, _, err := s.SetPipeline(t.Context(), "probes", api.PipelineSpec{Stages: []api.Stage{s.stage}, AllWrites: new(true)}, nil)
	s.must(err)
	restore := s.exceedQuota()
	brokertest.MakeTopic(t, s.Broker, "source", 1)
	s.putAt("source", 0, 1, "a", missing)
	spec := api.DerivationSpec{Topic: "source", Output: "probes", Stages: []api.Stage{brokertest.Commands(t, s.Broker)}}
	_, _, err = s.PutDerivation(t.Context(), "d", spec, nil)
	s.must(err)
	s.awaitTable("the derivation reports the table", func(*api.Table) bool {
		d, err := s.Derivation(t.Context(), "d")
		return err == nil && len(d.Progress) == 1 && strings.Contains(d.Progress[0].Error, "--max-table-bytes")
	})
	restore()
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "probes", 0, 1), "1")
}
