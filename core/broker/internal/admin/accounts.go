package admin

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Accounts sums the accounts of views and derivations over all brokers.
type Accounts struct {
	Peers   remote.Peers
	Meta    *controller.Controller
	Catalog *catalog.Catalog
	Fresh   *reconcile.Freshness
	Manager *derive.Manager
}

// accountQuery asks a broker for its parts of accounts.
type accountQuery struct {
	Views       map[string]uint64 `json:"views,omitempty"` // the version of each
	Derivations []uint64          `json:"derivations,omitempty"`
}

// accountReport answers an accountQuery.
type accountReport struct {
	Views       map[string]account.Part           `json:"views"`
	Derivations map[uint64]map[int32]account.Part `json:"derivations"`     // by id and source partition
	Stops       map[string]*api.ViewStop          `json:"stops,omitempty"` // by view
}

// Answer answers another broker's accountQuery.
func (a *Accounts) Answer(_ context.Context, _ raft.ServerID, query []byte) ([]byte, error) {
	var q accountQuery
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	return json.Marshal(a.local(q))
}

func (a *Accounts) local(q accountQuery) accountReport {
	r := accountReport{Views: map[string]account.Part{}, Derivations: map[uint64]map[int32]account.Part{}}
	r.Stops = map[string]*api.ViewStop{}
	for name, version := range q.Views {
		if v := a.Catalog.Table().Views.Get(name); v != nil && v.Read.Version() == version {
			r.Views[name], r.Stops[name] = partOf(v.Read), (*api.ViewStop)(v.Read.Stops().Last(time.Now()))
		}
	}
	for _, id := range q.Derivations {
		r.Derivations[id] = a.Manager.Accounts(id)
	}
	return r
}

// partOf returns this broker's part of the account of a write pipeline or view.
func partOf(p *transform.Pipeline) account.Part { return p.Ledger().Part(time.Now()) }

// ask returns the reports of all brokers that answer, and whether some did not.
func (a *Accounts) ask(ctx context.Context, q accountQuery) (reports []accountReport, partial bool) {
	reports = []accountReport{a.local(q)}
	query, err := json.Marshal(q)
	if a.Peers == nil || err != nil || len(q.Views)+len(q.Derivations) == 0 {
		return reports, err != nil
	}
	for _, r := range remote.AskAll[accountReport](ctx, a.Peers, a.Fresh.Others(), remote.ServiceAccounts, query) {
		if r == nil {
			partial = true
		} else {
			reports = append(reports, *r)
		}
	}
	return reports, partial
}

// fillViews sets the account and the latest stop of each view.
func (a *Accounts) fillViews(ctx context.Context, views []api.View) []api.View {
	q := accountQuery{Views: map[string]uint64{}}
	for i := range views {
		q.Views[views[i].Name] = views[i].Version
	}
	reports, partial := a.ask(ctx, q)
	for i := range views {
		var parts []account.Part
		for _, r := range reports {
			parts = append(parts, r.Views[views[i].Name])
			if stop := r.Stops[views[i].Name]; stop != nil && (views[i].Stop == nil || stop.At.After(views[i].Stop.At)) {
				views[i].Stop = stop
			}
		}
		views[i].Account = account.Sum(parts)
		views[i].Account.Partial = partial
	}
	return views
}

// fillDerivations sets the account of each derivation. Call it after reading their progress: an account then includes
// every record before the reported offsets.
func (a *Accounts) fillDerivations(ctx context.Context, derivations []api.Derivation) []api.Derivation {
	var q accountQuery
	image, steps := a.Meta.Image(), make([][]*metadata.Derivation, len(derivations))
	for i := range derivations {
		if d := image.DerivationByID(derivations[i].ID); d != nil {
			steps[i] = d.Declared().Steps()
		}
		for _, step := range steps[i] {
			q.Derivations = append(q.Derivations, step.ID)
		}
	}
	reports, _ := a.ask(ctx, q) // a broker that leads no source partition is not needed
	for i := range derivations {
		var all []account.Part
		partial := steps[i] == nil
		for _, step := range steps[i] {
			parts := map[int32]account.Part{}
			for _, r := range reports {
				for number, part := range r.Derivations[step.ID] {
					if part.Account.Records >= parts[number].Account.Records { // a deposed leader is behind its successor
						parts[number] = part
					}
				}
			}
			all = slices.AppendSeq(all, maps.Values(parts))
			partial = partial || len(parts) < int(image.Topic(step.Topic).Partitions)
		}
		derivations[i].Account, derivations[i].DiscardedRecord = account.Sum(all), account.DiscardedRecord(all)
		derivations[i].Account.Partial = partial
		for _, part := range all {
			if oldest := &derivations[i].FailingSince; !part.FailingSince.IsZero() && (oldest.IsZero() || part.FailingSince.Before(*oldest)) {
				*oldest = part.FailingSince
			}
		}
	}
	return derivations
}

// Entries returns what this broker has counted for each pipeline, view and derivation.
func (a *Accounts) Entries() []account.Entry {
	var entries []account.Entry
	table, image := a.Catalog.Table(), a.Meta.Image()
	add := func(kind, name string, p *transform.Pipeline) {
		part := partOf(p)
		entries = append(entries, account.Entry{Kind: kind, Name: name, Counts: part.Account, Problem: part.Problem})
	}
	for _, p := range image.Pipelines() {
		if t := table.Topics.Get(p.Topic); t != nil {
			add("pipeline", p.Topic, t.Write.Current())
		}
	}
	for name, v := range table.Views.All() {
		add("view", name, v.Read)
	}
	for _, d := range image.Derivations() {
		var counts account.Tally
		var parts []account.Part
		for _, step := range d.Steps() {
			counts.Add(a.Manager.Pipeline(step.ID).Tally())
			parts = slices.AppendSeq(parts, maps.Values(a.Manager.Accounts(step.ID)))
		}
		entries = append(entries, account.Entry{
			Kind: "derivation", Name: d.Name, Counts: counts.Account(), Halted: d.Halted != "", Problem: account.Sum(parts).Problem != "",
		})
	}
	return entries
}
