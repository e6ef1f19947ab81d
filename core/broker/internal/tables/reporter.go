package tables

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/wasm/abi"
)

var (
	kinds = map[abi.Place]string{abi.PlaceWrite: "pipeline", abi.PlaceView: "view", abi.PlaceDerivation: "derivation"}
	// states is ordered from the best to the worst.
	states = []api.TableState{api.TableReady, api.TableLoading, api.TableUnknown, api.TableStale, api.TableOverQuota, api.TableFailed}
)

// Reporter describes tables with their copies on all brokers.
type Reporter struct {
	ID     raft.ServerID
	Peers  remote.Peers // nil for a broker that stays alone
	Fresh  *reconcile.Freshness
	Copies *lookup.Manager
}

func (r *Reporter) stored() []metadata.Table { return metadata.Tables{Image: r.Copies.Image()}.List() }

// List describes the tables that stored stages use, by name.
func (r *Reporter) List(ctx context.Context) ([]api.Table, error) {
	return r.describe(ctx, r.stored()), nil
}

// Table describes one table.
func (r *Reporter) Table(ctx context.Context, name string) (*api.Table, error) {
	table, err := reconcile.LookUp(ctx, r.Fresh, func(i *metadata.Image) *metadata.Table {
		for _, t := range (metadata.Tables{Image: i}).List() {
			if t.Topic.Name == name {
				return &t
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if table == nil {
		return nil, errcode.New(errcode.NotFound, "there is no table %.255q; a compacted topic becomes one when a stage reads it", name)
	}
	return &r.describe(ctx, []metadata.Table{*table})[0], nil
}

// Local returns this broker's copies by name.
func (r *Reporter) Local() map[string]api.TableCopy {
	copies := map[string]api.TableCopy{}
	for _, t := range r.stored() {
		c := r.Copies.Describe(t.Topic.Name)
		c.Lag += r.hiddenOffsets(t.Topic)
		copies[t.Topic.Name] = c
	}
	return copies
}

// hiddenOffsets counts the offsets that open transactions keep from a copy. Only a replica knows them, so the lag of
// another broker's copy can be lower.
func (r *Reporter) hiddenOffsets(topic *metadata.Topic) (hidden int64) {
	served := r.Fresh.Catalog.Table().Topics.Get(topic.Name)
	if served == nil || served.ID != topic.ID {
		return 0
	}
	for _, replica := range served.Now().Replicas {
		end := partition.Reader{Partition: replica, Uncommitted: true}.End() // first, so that new appends do not count
		hidden += max(end-replica.Bounds().HighWatermark, 0)
	}
	return hidden
}

// Answer answers another broker's request for Local.
func (r *Reporter) Answer(context.Context, raft.ServerID, []byte) ([]byte, error) {
	return json.Marshal(r.Local())
}

// gather returns the copies of each broker; nil for one that does not respond.
func (r *Reporter) gather(ctx context.Context) map[raft.ServerID]map[string]api.TableCopy {
	all := map[raft.ServerID]map[string]api.TableCopy{r.ID: r.Local()}
	if r.Peers == nil {
		return all
	}
	for id, copies := range remote.AskAll[map[string]api.TableCopy](ctx, r.Peers, r.Fresh.Others(), remote.ServiceTables, nil) {
		if all[id] = nil; copies != nil {
			all[id] = *copies
		}
	}
	return all
}

func (r *Reporter) describe(ctx context.Context, stored []metadata.Table) []api.Table {
	tables := make([]api.Table, len(stored))
	if len(stored) == 0 {
		return tables
	}
	brokers := r.gather(ctx)
	for i, s := range stored {
		t := &tables[i]
		t.Name, t.State = s.Topic.Name, api.TableReady
		for _, u := range s.Users {
			t.UsedBy = append(t.UsedBy, api.TableUser{Kind: kinds[u.Place], Name: u.Name})
		}
		for id, copies := range brokers {
			c, known := copies[t.Name]
			if copies == nil {
				c = api.TableCopy{State: api.TableUnknown, Error: "the broker does not respond"}
			} else if !known { // its metadata is behind
				c.State = api.TableLoading
			}
			c.Broker = string(id)
			t.Copies = append(t.Copies, c)
		}
		slices.SortFunc(t.Copies, func(a, b api.TableCopy) int { return strings.Compare(a.Broker, b.Broker) })
		summarize(t)
	}
	return tables
}

func summarize(t *api.Table) {
	for _, c := range t.Copies {
		t.Keys, t.Bytes, t.Lag = max(t.Keys, c.Keys), max(t.Bytes, c.Bytes), max(t.Lag, c.Lag)
		t.Hits, t.Misses = t.Hits+c.Hits, t.Misses+c.Misses
		if slices.Index(states, c.State) > slices.Index(states, t.State) {
			t.State, t.Error = c.State, c.Error
		}
	}
}
