package connectors

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	mergeWait      = 5 * time.Second // for Kind.Merge of all connectors of a request
	parallelMerges = 16
)

// report is one broker's state of a connector.
type report struct {
	Failing bool            `json:"failing,omitempty"`
	Error   failure         `json:"error,omitzero"`
	Kind    json.RawMessage `json:"kind,omitempty"` // from Kind.Report
}

// reports are those of one broker, by connector id.
type reports map[uint64]report

// List describes the connectors of a kind, or of all kinds for "", that the caller may describe.
func (s *Service) List(ctx context.Context, kind api.ConnectorKind) []api.AnyConnector {
	return s.describe(ctx, slices.DeleteFunc(s.stored().List(), func(c *metadata.Connector) bool {
		return kind != "" && c.Kind != string(kind) || !s.Rules.Permits(ctx, auth.Describe, auth.Type(c.Kind).Named(c.Name))
	})...)
}

// Describe describes one connector, without the parts that the caller may not see.
func (s *Service) Describe(ctx context.Context, kind api.ConnectorKind, name string) (*api.AnyConnector, error) {
	in, err := s.Open(ctx, kind, name)
	if err != nil {
		return nil, err
	}
	return &s.describe(ctx, in.Connector)[0], nil
}

// Local describes all connectors by this broker's state alone, for metrics.
func (s *Service) Local() (all []api.ConnectorInfo) {
	for _, c := range s.stored().List() {
		if in := s.instance(c.ID); in != nil {
			var r report
			r.Error, r.Failing = in.health()
			all = append(all, s.info(in.Connector, []report{r}))
		}
	}
	return all
}

// Answer handles remote.ServiceConnectors.
func (s *Service) Answer(_ context.Context, _ raft.ServerID, question []byte) ([]byte, error) {
	var ids []uint64
	if err := json.Unmarshal(question, &ids); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a request for connectors from another broker: %w", err)
	}
	return json.Marshal(s.report(ids))
}

func (s *Service) report(ids []uint64) reports {
	all := reports{}
	for _, id := range ids {
		in := s.instance(id)
		if in == nil {
			continue
		}
		var r report
		r.Error, r.Failing = in.health()
		k, err := s.kind(in.Connector.Kind)
		if err == nil {
			r.Kind, err = k.report(in.Connector)
		}
		if err != nil {
			r.Error, r.Failing = failure{Text: in.describe(err)}, true
		}
		all[id] = r
	}
	return all
}

// gather returns the reports of each broker; nil for one that does not respond.
func (s *Service) gather(ctx context.Context, ids []uint64) map[string]reports {
	all := map[string]reports{string(s.ID): s.report(ids)}
	if s.Peers == nil || len(ids) == 0 {
		return all
	}
	question, _ := json.Marshal(ids) // numbers always convert
	for id, theirs := range remote.AskAll[reports](ctx, s.Peers, s.Fresh.Others(), remote.ServiceConnectors, question) {
		if all[string(id)] = nil; theirs != nil {
			all[string(id)] = *theirs
		}
	}
	return all
}

func (s *Service) describe(ctx context.Context, list ...*metadata.Connector) []api.AnyConnector {
	ids := make([]uint64, len(list))
	for n, c := range list {
		ids[n] = c.ID
	}
	brokers := s.gather(ctx, ids)
	ctx, cancel := context.WithTimeout(ctx, mergeWait)
	defer cancel()
	described := make([]api.AnyConnector, len(list))
	var merges errgroup.Group
	merges.SetLimit(parallelMerges)
	for n, c := range list {
		merges.Go(func() error {
			described[n] = s.merge(ctx, c, brokers)
			return nil
		})
	}
	_ = merges.Wait() // none fails
	return described
}

func (s *Service) merge(ctx context.Context, c *metadata.Connector, brokers map[string]reports) (d api.AnyConnector) {
	var all []report
	var unreachable []string
	ofKind := map[string]json.RawMessage{}
	for _, broker := range slices.Sorted(maps.Keys(brokers)) {
		if r := brokers[broker][c.ID]; brokers[broker] == nil {
			unreachable = append(unreachable, broker)
		} else if all = append(all, r); r.Kind != nil {
			ofKind[broker] = r.Kind
		}
	}
	sight := s.Rules.Sight(ctx, c)
	d.ConnectorInfo = s.info(c, all)
	d.Unreachable, d.LastError = unreachable, sight.Text(d.LastError)
	if d.Spec = new(c.Spec); !sight.Spec {
		d.Spec, d.Secrets = nil, nil
	}
	k, err := s.kind(c.Kind)
	var status json.RawMessage
	if err == nil {
		status, d.Warnings, err = k.merge(ctx, c, ofKind, sight)
	}
	if err != nil {
		d.Warnings = []string{"its progress is unknown: " + sight.Text(errcode.From(err).Detail)}
	} else {
		d.Status = &status
	}
	return d
}

// info derives the state of a connector from the metadata and from reports.
func (s *Service) info(c *metadata.Connector, all []report) api.ConnectorInfo {
	var worst report
	var since time.Time
	for _, r := range all {
		if r.Failing {
			since = earlier(since, r.Error.Since)
		}
		if r.Failing && !worst.Failing || r.Failing == worst.Failing && r.Error.At.After(worst.Error.At) {
			worst = r
		}
	}
	info := api.ConnectorInfo{
		Kind: api.ConnectorKind(c.Kind), Name: c.Name, ID: c.ID, Version: c.Version, State: api.ConnectorRunning,
		LastError: worst.Error.Text, LastErrorAt: worst.Error.At, Creator: c.Creator.Principal,
		Reads: c.Reads, Writes: c.Writes, Secrets: c.Secrets, CreatedAt: c.CreatedAt, UpdatedAt: c.UpdatedAt,
	}
	denial := s.Rules.CheckCreator(c)
	info.CreatorDenied = denial != nil
	switch {
	case c.Halted != "":
		info.State, info.LastError, info.LastErrorAt = api.ConnectorHalted, c.Halted, time.Time{}
		if worst.Error.Text == c.Halted { // the broker that halted it remembers when
			info.ProblemSince = worst.Error.Since
		}
	case c.Paused:
		info.State = api.ConnectorPaused
	case denial != nil:
		info.State, info.LastError, info.LastErrorAt = api.ConnectorFailing, errcode.From(denial).Detail, time.Time{}
	case worst.Failing:
		info.State, info.ProblemSince = api.ConnectorFailing, since
	}
	return info
}
