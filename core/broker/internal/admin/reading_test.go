package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

var perCountry = plugin("aggregate", `{"by":"value.country"}`)

// define sets the derivation that is named after its output.
func (s sandbox) define(reads, topic, output string, stages ...api.Stage) (*api.Derivation, error) {
	spec := api.DerivationSpec{Topic: topic, Output: output, Stages: stages, Reads: reads}
	d, _, err := s.PutDerivation(s.t.Context(), output, spec, nil)
	return d, err
}

func (s sandbox) wantReading(want, reads, topic, output string, stages ...api.Stage) {
	s.t.Helper()
	d, err := s.define(reads, topic, output, stages...)
	if s.check(err); d.Reads != want {
		s.t.Errorf("%s reads %s, want %s", output, d.Reads, want)
	}
}

// misreading returns the derivations for which the problems recommend a rebuild.
func (s sandbox) misreading() (names []string) {
	s.t.Helper()
	problems, err := s.Problems(s.t.Context(), api.ProblemOfDerivation)
	s.check(err)
	for _, p := range problems {
		if strings.Contains(p.Remedy, "wasmill derive rebuild "+p.Name) {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestReadingFollowsTheFlow(t *testing.T) {
	s := newTables(t, "users", "late-table")
	for _, name := range strings.Fields("sales totals masked filtered rekeyed history a b c d e") {
		brokertest.MakeTopic(t, s.Broker, name, 1)
	}
	const rows, events = api.ReadsRows, api.ReadsEvents
	s.wantReading(events, "", "sales", "totals", perCountry)
	s.wantReading(rows, "", "totals", "a", perCountry)
	s.wantReading(events, "", "users", "masked", maskedMail)
	s.wantReading(rows, "", "masked", "b", perCountry)
	s.wantReading(events, "", "users", "rekeyed", plugin("rekey", `{"fields":["country"]}`))
	s.wantReading(events, "", "rekeyed", "c", perCountry)
	s.wantReading(events, events, "users", "history", maskedMail)
	s.wantReading(events, "", "history", "d", perCountry)
	s.wantReading(events, "", "sales", "late-table", consenting)
	brokertest.WantValues(t, s.misreading())

	s.wantReading(events, "", "users", "filtered", consenting)
	s.wantReading(rows, "", "filtered", "e", perCountry)
	brokertest.WantValues(t, s.misreading(), "filtered")
	_, err := s.AlterTopic(t.Context(), "sales", api.TopicChange{Config: map[string]*string{"cleanup.policy": new("compact")}})
	s.check(err)
	brokertest.WantValues(t, s.misreading(), "filtered", "late-table", "totals")

	s.wantReading(events, "", "sales", "late-table", consenting, maskedMail) // an update does not convert it
	s.wantReading(events, events, "sales", "totals", perCountry)
	s.wantReading(events, "", "sales", "totals", perCountry)
	brokertest.WantValues(t, s.misreading(), "filtered", "late-table")
}

func TestStagesThatCannotReadRows(t *testing.T) {
	s := newTables(t, "users", "out")
	for remedy, stages := range map[string][]api.Stage{
		"history of records":   {uniqueValues},
		"two derivations":      {perCountry, perCountry},
		"its own lookup table": {plugin("lookup", `{"table":"out","found":"drop"}`)},
		"only the broker sets": {plugin("aggregate", `{"rows":true}`)},
	} {
		_, err := s.define(api.ReadsRows, "users", "out", stages...)
		if !errcode.Is(err, errcode.InvalidPipeline) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("want %q: %v", remedy, err)
		}
	}
	_, err := s.define("tables", "users", "out", consenting)
	brokertest.WantError(t, err, errcode.InvalidRequest)
}

func TestDryRunOfATableCountsItsCurrentRows(t *testing.T) {
	s := newTables(t, "users")
	s.pushPlugin(t, "aggregate")
	fr := []byte(`{"country":"FR"}`)
	var records []record.Record
	for i, key := range []string{"ann", "bob", "ann", "cy", "bob"} {
		records = append(records, record.Record{Key: []byte(key), Value: fr, OffsetDelta: int32(i)})
	}
	records[4].Value = nil
	for _, tt := range []struct {
		req  broker.DryRunRequest
		want int
	}{
		{broker.DryRunRequest{Topic: "users"}, 2},
		{broker.DryRunRequest{Topic: "users", Reads: api.ReadsEvents}, 4},
		{broker.DryRunRequest{Topic: "users", Position: "first", Stages: []api.Stage{perCountry, consenting}}, 2},
		{broker.DryRunRequest{Topic: "users", Position: "first", Stages: []api.Stage{perCountry, uniqueValues}}, 4},
		{broker.DryRunRequest{Topic: "visits"}, 4},
	} {
		tt.req.Place, tt.req.Config, tt.req.Records = "derivation", perCountry.Config, records
		result, err := s.DryRun(t.Context(), "aggregate", 0, tt.req)
		s.check(err)
		if got := result.Verdicts[3].Outputs; len(got) != 1 || string(got[0].Value) != fmt.Sprintf(`{"count":%d}`, tt.want) {
			t.Errorf("%s, reads %q, %d stages: %+v, want the count %d", tt.req.Topic, tt.req.Reads, len(tt.req.Stages), got, tt.want)
		}
	}
}
