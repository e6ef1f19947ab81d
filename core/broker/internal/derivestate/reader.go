package derivestate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/transform"
)

const (
	defaultLimit, maxLimit = 100, 10_000
	// After maxResponseBytes, the remaining partitions only report whether they have entries.
	maxResponseBytes = 4 << 20
	entryBytes       = 64 // of an entry in a response, besides its key and value
)

// Reader reads state from the brokers that lead the source partitions.
type Reader struct {
	Catalog *catalog.Catalog
	Leaders *remote.Leaders
	Manager *derive.Manager
	Fresh   *reconcile.Freshness
	Loader  *transform.Loader
}

// Derivation finds a derivation by name.
func (r *Reader) Derivation(ctx context.Context, name string) (*metadata.Derivation, error) {
	d, err := reconcile.LookUp(ctx, r.Fresh, func(i *metadata.Image) *metadata.Derivation { return i.Derivation(name) })
	if err != nil {
		return nil, err
	}
	if d == nil {
		return nil, remedy.ListDerivations.New(errcode.UnknownDerivation, "there is no derivation %q", name)
	}
	return d, nil
}

// Read implements broker.State.Read.
func (r *Reader) Read(ctx context.Context, d *metadata.Derivation, q api.StateQuery) (*api.DerivationState, error) {
	if q.Limit < 0 || q.Limit > maxLimit || q.Key != nil && len(q.Prefix) > 0 {
		return nil, errcode.New(errcode.InvalidRequest, "read the state: give a key or a prefix, and a limit of at most %d", maxLimit)
	}
	d, source, err := r.statefulStep(d)
	if err != nil {
		return nil, err
	}
	first, last := int32(0), source.Meta.Partitions-1
	if q.Partition != nil {
		first, last = *q.Partition, *q.Partition
	}
	stage, err := findStage(d, q.Stage)
	if err != nil {
		return nil, err
	}
	join, err := r.isJoin(ctx, stage)
	if err != nil {
		return nil, err
	}
	query := derive.StateQuery{ID: d.ID, Stage: stage.StateName, Limit: cmp.Or(q.Limit, defaultLimit)}
	query.From, query.To = bounds(q)
	result, size := &api.DerivationState{}, 0
	for query.Partition = first; ; query.Partition++ {
		page, err := r.page(ctx, source, query)
		if err != nil {
			return nil, err
		}
		p := api.StatePartition{
			Partition: query.Partition, NextOffset: page.NextOffset, SizeBytes: page.Bytes, More: page.More,
			Entries: make([]api.StateEntry, len(page.Entries)),
		}
		for i, e := range page.Entries {
			p.Entries[i].Key, p.Entries[i].KeyBase64 = textOrBytes(e.Key)
			p.Entries[i].Value, p.Entries[i].ValueBase64 = textOrBytes(e.Value)
			size += entryBytes + len(e.Key) + len(e.Value)
			if join {
				p.Entries[i].Join = joinEntry(d.Declared().Sources(), e.Key, e.Value)
				size += len(e.Key) + len(e.Value) + entryBytes*len(p.Entries[i].Join.Records)
			}
		}
		if result.Stage, result.Partitions = cmp.Or(stage.ID, page.Stage), append(result.Partitions, p); query.Partition == last {
			return result, nil
		}
		if size >= maxResponseBytes {
			query.Limit = 0
		}
	}
}

// statefulStep returns the step of a derivation that keeps its state, and the source of that step.
func (r *Reader) statefulStep(d *metadata.Derivation) (*metadata.Derivation, *catalog.TopicState, error) {
	steps := d.Steps()
	d = steps[len(steps)-1]
	source, _, err := r.Catalog.Source(d.Topic)
	if err != nil { // the source of a derivation exists
		return nil, nil, errcode.New(errcode.NotLeaderOrFollower, "this broker has not opened topic %q yet; retry", d.Topic)
	}
	return d, source, nil
}

// Usage says what a stage has in the state of any partition.
type Usage struct{ Values, Timers bool }

// Usage examines the state of a stage as of the last checkpoints.
func (r *Reader) Usage(ctx context.Context, d *metadata.Derivation, stage metadata.Stage) (u Usage, _ error) {
	d, source, err := r.statefulStep(d)
	if err != nil {
		return u, err
	}
	for number := range source.Meta.Partitions {
		page, err := r.page(ctx, source, derive.StateQuery{ID: d.ID, Partition: number, Stage: stage.StateName})
		if err != nil {
			return u, err
		}
		u.Values, u.Timers = u.Values || page.More, u.Timers || page.Timers
	}
	return u, nil
}

// findStage returns the stateful stage with an id. A module's name, or no name, is enough if it selects one stage. If the
// derivation predates stage ids, only its tasks know the stateful stages, and the result has just the StateName.
func findStage(d *metadata.Derivation, wanted string) (metadata.Stage, error) {
	var ids []string
	var selected []metadata.Stage
	for _, s := range d.Stages {
		switch {
		case s.StateName == "":
			continue
		case s.ID == wanted:
			return s, nil
		case wanted == "" || wanted == s.Module:
			selected = append(selected, s)
		}
		ids = append(ids, s.ID)
	}
	switch {
	case len(ids) == 0:
		return metadata.Stage{StateName: wanted}, nil
	case len(selected) != 1:
		return metadata.Stage{}, errcode.New(errcode.InvalidRequest, "stage must be one of %q, which keep state", ids)
	}
	return selected[0], nil
}

func textOrBytes(b []byte) (*string, []byte) {
	if utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, b
}

// bounds returns the range of keys that a query selects. An empty to means no upper bound.
func bounds(q api.StateQuery) (from, to []byte) {
	from, to = q.Key, append(bytes.Clone(q.Key), 0)
	if q.Key == nil {
		from, to = q.Prefix, bytes.Clone(q.Prefix)
		for len(to) > 0 && to[len(to)-1] == 0xff {
			to = to[:len(to)-1]
		}
		if len(to) > 0 {
			to[len(to)-1]++
		}
	}
	if q.After != nil && bytes.Compare(q.After, from) >= 0 {
		from = append(bytes.Clone(q.After), 0)
	}
	return from, to
}

// page waits a while for a partition to have a leader that has loaded the state.
func (r *Reader) page(ctx context.Context, source *catalog.TopicState, q derive.StateQuery) (*derive.StatePage, error) {
	until, question := time.Now().Add(r.Leaders.Wait), remote.Question{Repeatable: true}
	for retries := remote.LeaderBackoff(); ; retries.Wait(ctx.Done()) {
		at, err := source.Now().Place(q.Partition)
		if err != nil {
			return nil, err
		}
		var page *derive.StatePage
		if at.Here() || r.Leaders.Peers == nil {
			page, err = r.Manager.ReadState(ctx, q)
		} else {
			to := at.Leader().ID
			if page, err = r.ask(ctx, to, q); question.MayRepeat(err) {
				at.Redirected(to, err)
			}
		}
		if !question.MayRepeat(err) {
			return page, err
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, errcode.New(errcode.NotLeaderOrFollower, "the state of partition %d is unavailable: %w", q.Partition, err)
		}
	}
}

func (r *Reader) ask(ctx context.Context, to raft.ServerID, q derive.StateQuery) (*derive.StatePage, error) {
	if !r.Leaders.Reachable(to) {
		return nil, errcode.New(errcode.NotLeaderOrFollower, "it has no reachable leader; retry in a moment")
	}
	request, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Leaders.Wait)
	defer cancel()
	response, err := r.Leaders.Peers.Call(ctx, to, remote.ServiceState, request)
	if failure, ok := errors.AsType[*errcode.Error](err); ok {
		return nil, peerapi.Restored(failure)
	}
	if err != nil {
		return nil, err
	}
	page := new(derive.StatePage)
	return page, json.Unmarshal(response, page)
}

// Answer handles remote.ServiceState.
func (r *Reader) Answer(ctx context.Context, _ raft.ServerID, request []byte) ([]byte, error) {
	var q derive.StateQuery
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a state query cannot be read: %w", err)
	}
	page, err := r.Manager.ReadState(ctx, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(page)
}
