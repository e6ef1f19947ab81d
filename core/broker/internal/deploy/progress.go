package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// query asks for the report of a step. A list of them is the request of remote.ServiceDrain.
type query struct {
	Step flow.Node `json:"step"`
	// Goal has an offset for each partition. A sink saves its position as soon as it has reached them.
	Goal []int64 `json:"goal,omitempty"`
	// ID, in place of Step, names a step of a derivation or of its copy.
	ID uint64 `json:"id,omitempty"`
}

// report is the progress of a derivation or sink. A list of them is the response of remote.ServiceDrain.
type report struct {
	Partitions map[int32]derive.Drain `json:"partitions"`
	Delivers   bool                   `json:"delivers,omitempty"` // a sink runs
}

// Answer serves remote.ServiceDrain.
func (s *Service) Answer(ctx context.Context, _ raft.ServerID, question []byte) ([]byte, error) {
	var queries []query
	if err := json.Unmarshal(question, &queries); err != nil {
		return nil, err
	}
	return json.Marshal(s.localReports(ctx, queries))
}

func (s *Service) localReports(ctx context.Context, queries []query) []report {
	image, reports := s.Meta.Image(), make([]report, len(queries))
	for i, q := range queries {
		n, r := q.Step, &reports[i]
		r.Partitions = map[int32]derive.Drain{}
		if id, ok := (version{Image: image}).stepID(n); ok || q.ID != 0 {
			r.Partitions = s.Derivations.Manager.Drains(cmp.Or(q.ID, id))
		} else if c := (metadata.Connectors{Image: image}).Get(string(n.Kind), n.Name); n.Kind == flow.Sink && c != nil {
			r.Delivers = s.Sinks.Runs(c.ID)
			for _, p := range s.Sinks.Flush(ctx, c, q.Goal) {
				r.Partitions[p.Partition] = derive.Drain{Saved: p.NextOffset, Err: p.Error}
			}
		}
	}
	return reports
}

// reports merges the reports of the brokers that respond. A partition without a leader is missing.
func (s *Service) reports(ctx context.Context, steps []flow.Node, goals map[flow.Node][]int64) []report {
	var queries []query
	for _, n := range steps {
		queries = append(queries, query{Step: n, Goal: goals[n]})
	}
	return s.ask(ctx, queries)
}

// Drains describes the source partitions of a derivation's step that have a leader.
func (s *Service) Drains(ctx context.Context, id uint64) map[int32]derive.Drain {
	return s.ask(ctx, []query{{ID: id}})[0].Partitions
}

func (s *Service) ask(ctx context.Context, queries []query) []report {
	all, leaders := s.localReports(ctx, queries), s.Fresh.Leaders
	if leaders.Peers == nil {
		return all
	}
	question, _ := json.Marshal(queries) // only strings and numbers
	others := slices.DeleteFunc(slices.Clone(s.Fresh.Others()), func(id raft.ServerID) bool { return !leaders.Reachable(id) })
	for _, theirs := range remote.AskAll[[]report](ctx, leaders.Peers, others, remote.ServiceDrain, question) {
		if theirs == nil || len(*theirs) != len(all) {
			continue
		}
		for i, r := range *theirs {
			all[i].Delivers = all[i].Delivers || r.Delivers
			for number, p := range r.Partitions {
				if known, ok := all[i].Partitions[number]; ok { // one of the two is a deposed leader
					p.Saved, p.Stopped, p.Err = max(p.Saved, known.Saved), p.Stopped && known.Stopped, cmp.Or(p.Err, known.Err)
					p.Reruns, p.Missed = p.Reruns || known.Reruns, p.Missed || known.Missed
					p.Stand = nil
				}
				all[i].Partitions[number] = p
			}
		}
	}
	return all
}

// ReaderOffsets returns the saved positions of each derivation and sink that reads a topic, by partition. An unknown
// position is 0.
func (s *Service) ReaderOffsets(ctx context.Context, t *metadata.Topic) (all [][]int64) {
	image := s.Meta.Image()
	v := s.versionOf(ctx, image)
	readers := v.graph.Downstream(isRead, flow.Topic.Named(t.Name))
	readers = v.withInputs(slices.DeleteFunc(readers, func(n flow.Node) bool { return !isReader(n) })...)
	if readers = slices.DeleteFunc(readers, func(n flow.Node) bool { return v.topicOf(n).ID != t.ID }); len(readers) == 0 {
		return nil
	}
	for _, r := range s.reports(ctx, readers, nil) {
		offsets := make([]int64, t.Partitions)
		for number := range t.Partitions {
			offsets[number] = max(r.Partitions[number].Saved, 0)
		}
		all = append(all, offsets)
	}
	return all
}

// ends returns the end offsets of a topic. They include open transactions, whose records have passed the old flow.
func (s *Service) ends(ctx context.Context, t *metadata.Topic) ([]int64, error) {
	return s.Reader.Offsets(ctx, t, fetch.OffsetSpec{At: fetch.OffsetConfirmedLogEnd})
}

// leaderWait is how long knownEnds waits for leaders. Producers may be waiting too.
const leaderWait = 2 * time.Second

// knownEnds is ends with metadata.UnknownEnd for the partitions whose leader does not respond.
func (s *Service) knownEnds(ctx context.Context, t *metadata.Topic) []int64 {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	ends, _ := s.ends(ctx, t)
	return ends
}

// empty reports whether a topic certainly has no records.
func (s *Service) empty(ctx context.Context, t *metadata.Topic) bool {
	starts, err := s.Reader.Offsets(ctx, t, fetch.OffsetSpec{At: fetch.OffsetEarliest})
	if err != nil {
		return false
	}
	ends, err := s.ends(ctx, t)
	return err == nil && slices.Equal(starts, ends)
}
