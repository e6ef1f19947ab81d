package intake_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/timezone"
)

// fill sets a derivation of events from "in" to a table of its name.
func (s *site) fill(table string, stages ...api.Stage) {
	s.t.Helper()
	if _, err := s.Topic(s.t.Context(), table); err != nil {
		_, err = s.CreateTopic(s.t.Context(), api.TopicSpec{Name: table, Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}})
		s.must(err)
	}
	_, _, err := s.PutDerivation(s.t.Context(), table, api.DerivationSpec{Topic: "in", Output: table, Stages: stages, Reads: api.ReadsEvents}, nil)
	s.must(err)
}

func TestAnUnsortedYearFillsATable(t *testing.T) {
	rules, _ := timezone.Data("Europe/Berlin")
	berlin, err := time.LoadLocationFromTZData("Europe/Berlin", []byte(rules))
	if err != nil {
		t.Fatal(err)
	}
	for by, partitions := range map[string]int32{"key": 1, "value.u": 3} {
		t.Run(by, func(t *testing.T) {
			s, rng, want := newSite(t, partitions), rand.New(rand.NewPCG(1, 2)), map[int64]int{}
			s.fill("days", s.builtin("aggregate", fmt.Sprintf(`{"by":%q,"calendar":"day","time_zone":"Europe/Berlin"}`, by)))
			const batches, size = 5, 300
			for range batches {
				var records []broker.InputRecord
				for range size {
					at := time.Now().Add(-time.Duration(rng.IntN(365*24)) * time.Hour).In(berlin)
					records = append(records, event(rng.Int32N(partitions), at.UnixMilli()-epoch, `{"u":1}`)...)
					want[time.Date(at.Year(), at.Month(), at.Day(), 0, 0, 0, 0, berlin).UnixMilli()]++
				}
				_, err := s.ProduceRecords(t.Context(), "in", records)
				s.must(err)
			}
			got := map[int64]int{}
			for _, value := range brokertest.ReadN(t, s.Broker, "days", 0, batches*size) {
				var window struct {
					Start int64
					Count int
				}
				s.must(json.Unmarshal([]byte(value), &window))
				got[window.Start] = window.Count
			}
			if !maps.Equal(got, want) {
				t.Errorf("the days have the counts\n%v, want\n%v", got, want)
			}
		})
	}
}

func TestWindowsOfATableAgeWithTheSource(t *testing.T) {
	s := newSite(t, 1)
	_, err := s.AlterTopic(t.Context(), "in", api.TopicChange{Config: map[string]*string{"retention.ms": new("1000")}})
	s.must(err)
	s.fill("counts", s.builtin("aggregate", `{"size":"100ms"}`))
	replicatest.Await(t, "a record of an expired window is late", func() bool {
		s.put("in", 0, "1", 0, time.Now().UnixMilli()-epoch)
		return len(brokertest.ReadAll(t, s.Broker, "dead-letters.derivation.counts", 1)) > 0
	})
}

func TestAFutureTimestampExpiresNoWindow(t *testing.T) {
	s := newSite(t, 1)
	s.fill("counts", s.builtin("aggregate", `{"size":"1m","keep":"1h"}`))
	s.put("in", 0, "1", 0, time.Now().Add(50*time.Minute).UnixMilli()-epoch, 1)
	s.wantCounts("counts", 1, 1, 2)
}

func TestWindowsOfATableStayFinal(t *testing.T) {
	s := newSite(t, 1)
	windows, final := s.builtin("aggregate", `{"size":"1m"}`), s.builtin("aggregate", `{"size":"1m","emit":"final"}`)
	s.fill("chosen", final)
	s.fill("rekeyed", windows, s.builtin("rekey", `{"fields":["start"]}`))
	filter := s.builtin("filter", `{"keep":"value.count < 3"}`)
	s.fill("continued", final, filter)
	s.fill("continued", windows, filter)
	s.put("in", 0, "1", 0, 1, 2*minute)
	for _, table := range []string{"chosen", "rekeyed", "continued"} {
		s.wantCounts(table, 2)
	}
}

func TestAFilterDeletesACorrectedWindow(t *testing.T) {
	s := newSite(t, 1)
	s.fill("rare", s.builtin("aggregate", `{"size":"1m"}`), s.builtin("filter", `{"keep":"value.count < 2"}`))
	s.put("in", 0, "1", 0, 90*minute, 1)
	if got := brokertest.ReadN(t, s.Broker, "rare", 0, 3); got[0] == "" || got[1] == "" || got[2] != "" {
		t.Errorf("got %q, want two windows and a tombstone", got)
	}
}

func TestRowsHaveCalendarWindows(t *testing.T) {
	s := newSite(t, 1)
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "months", Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}})
	s.must(err)
	stages := []api.Stage{s.builtin("aggregate", `{"calendar":"month","time_zone":"Asia/Tokyo"}`)}
	_, _, err = s.PutDerivation(t.Context(), "months", api.DerivationSpec{Topic: "in", Output: "months", Stages: stages, Reads: api.ReadsRows}, nil)
	s.must(err)
	s.put("in", 0, "1", 0)
	s.wantValues("months", `{"start":1598886000000,"end":1601478000000,"count":1}`)
}
