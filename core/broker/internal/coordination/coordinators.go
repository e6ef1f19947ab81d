package coordination

import (
	"context"
	"encoding/json"
	"errors"
	"hash/fnv"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// What a coordinator decides is kept in an internal topic, in the partition that a name decides. The broker that leads that
// partition coordinates, and all others send it what they are asked. So the placement, the elections and the moves of partitions
// serve coordinators as they do records. An internal topic is made when it is first used.

const (
	internalPartitions = 8 // for good: a name decides which it is in
	// coordinateEvery bounds how much later than it could a coordinator notices a timeout.
	coordinateEvery = time.Second
)

// partitionOf is the partition of an internal topic that has a name.
func partitionOf(name string) int32 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(name)) // a hash takes all that is written to it
	return int32(hash.Sum32() % internalPartitions)
}

// coordinating is the coordinator of one partition. Its requests Q and answers A go between brokers as JSON.
type coordinating[Q, A any] interface {
	Serve(ctx context.Context, r *Q) (*A, error)
	Maintain() error
}

// InternalTopic is coordinators, whatever they are asked.
type InternalTopic interface {
	Run(ctx context.Context)
	Answer(ctx context.Context, p *partition.Partition, request []byte) ([]byte, error)
}

// coordinators are those of one internal topic, wherever they are. Safe for concurrent use.
type coordinators[C coordinating[Q, A], Q, A any] struct {
	*Host
	topic    string
	start    func(p *partition.Partition, logger *slog.Logger) C
	question func(r *Q) remote.Question // says whether a request is repeatable, and how long it may wait
	// pack, unless nil, prepares an answer for another broker, where unpack restores it.
	pack   func(r *Q, a *A)
	unpack func(a *A) error

	mu    sync.Mutex                 // covers local
	local map[*partition.Partition]C // of the partitions that this broker leads, or has led
}

// register has a broker, which is being composed, maintain the coordinators and answer for them.
func (c *coordinators[C, Q, A]) register(h *Host) {
	c.Host, c.local = h, map[*partition.Partition]C{}
	c.Internal[c.topic] = c
}

// of is the coordinator of a partition.
func (c *coordinators[C, Q, A]) of(p *partition.Partition) C {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.local[p]; !ok {
		c.local[p] = c.start(p, c.Logger.With("partition", p.Name()))
	}
	return c.local[p]
}

// led yields the coordinators of the partitions that this broker leads.
func (c *coordinators[C, Q, A]) led(yield func(C) bool) {
	if t := c.Catalog.Table().Topics.Get(c.topic); t != nil {
		for _, p := range t.Now().Replicas {
			if p.Leads() && !yield(c.of(p)) {
				return
			}
		}
	}
}

// Run maintains the coordinators until ctx ends.
func (c *coordinators[C, Q, A]) Run(ctx context.Context) {
	for request.Rest(ctx, coordinateEvery); ctx.Err() == nil; request.Rest(ctx, coordinateEvery) {
		if t := c.Catalog.Table().Topics.Get(c.topic); t != nil {
			c.maintain(ctx, t.Now())
		}
	}
}

// maintain does what time brings in the partitions that this broker leads. Their topic gets more replicas when the cluster has
// grown, as nobody else can change it.
func (c *coordinators[C, Q, A]) maintain(ctx context.Context, t *catalog.TopicState) {
	replicas := map[*partition.Partition]bool{}
	for _, p := range t.Replicas {
		if replicas[p] = true; !p.Leads() {
			continue
		}
		if err := c.of(p).Maintain(); err != nil && ctx.Err() == nil {
			c.Logger.Warn("maintenance of a coordinator failed; retrying", "partition", p.Name(), "error", err)
		}
	}
	c.mu.Lock()
	all := maps.Clone(c.local)
	// A replica that still leads is about to be closed. Its coordinator stays until it can be unloaded.
	maps.DeleteFunc(c.local, func(p *partition.Partition, _ C) bool { return !replicas[p] && !p.Leads() })
	c.mu.Unlock()
	for p, local := range all {
		if former, ok := any(local).(interface{ Unload() }); ok && !p.Leads() {
			former.Unload()
		}
	}
	if wanted, differs := c.Topics.MinReplication.Internal(c.Meta.Image(), c.topic); differs && t.Places[0].Here() {
		if _, err := c.Changes.Serve(ctx, metadata.AlterTopic{Name: c.topic, Replication: wanted}, c.topic); err != nil && ctx.Err() == nil {
			c.Logger.Warn("cannot resize an internal topic; retrying", "topic", c.topic, "replicas", wanted, "error", err)
		}
	}
}

// open finds the topic, or makes it.
func (c *coordinators[C, Q, A]) open(ctx context.Context) (*catalog.TopicState, error) {
	t, err := c.find(ctx)
	if !errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return t, err
	}
	keep, small := "-1", "1048576"
	err = c.Topics.Create(ctx, api.TopicSpec{Name: c.topic, Partitions: internalPartitions, Config: map[string]string{"retention.ms": keep, "segment.bytes": small}})
	if err != nil && !errcode.Is(err, errcode.TopicAlreadyExists) {
		return nil, err
	}
	return c.find(ctx)
}

// find finds the topic: UNKNOWN_TOPIC_OR_PARTITION while it was never used.
func (c *coordinators[C, Q, A]) find(ctx context.Context) (*catalog.TopicState, error) {
	t, _, err := c.Catalog.Source(c.topic)
	if c.Fresh.MayKnow(ctx, &err, c.topic) {
		t, _, err = c.Catalog.Source(c.topic)
	}
	return t, err
}

// ask has a request carried out by the broker that leads a partition of the topic. That is looked for a while.
func (c *coordinators[C, Q, A]) ask(ctx context.Context, t *catalog.TopicState, number int32, r *Q) (*A, error) {
	until := time.Now().Add(c.Leaders.Wait)
	for retries := remote.LeaderBackoff(); ; {
		at, err := t.Now().Place(number)
		if err != nil {
			return nil, err
		}
		answer, err := c.askAt(ctx, peerapi.Partition{TopicID: uint64(t.ID), Topic: t.Name, Number: number}, at, r)
		if !errors.Is(err, remote.ErrHere) && !at.Ceased(err) || ctx.Err() != nil || time.Now().After(until) {
			return answer, err
		}
		retries.Wait(ctx.Done())
	}
}

// askLocally is ask that does not forward. It fails with NOT_LEADER_OR_FOLLOWER unless this broker leads the partition.
func (c *coordinators[C, Q, A]) askLocally(ctx context.Context, t *catalog.TopicState, number int32, r *Q) (*A, error) {
	at, err := t.Now().Place(number)
	if err != nil {
		return nil, err
	}
	if !at.Here() {
		return nil, at.Elsewhere()
	}
	p, err := at.ToWrite()
	if err != nil {
		return nil, err
	}
	return c.of(p).Serve(ctx, r)
}

func (c *coordinators[C, Q, A]) askAt(ctx context.Context, target peerapi.Partition, at *catalog.Place, r *Q) (*A, error) {
	if at.Here() {
		p, err := at.ToWrite()
		if err != nil {
			return nil, err
		}
		return c.of(p).Serve(ctx, r)
	}
	request, err := json.Marshal(r)
	if err != nil {
		return nil, errcode.New(errcode.Unknown, "ask the coordinator of %s: %w", at.Name, err)
	}
	q := c.question(r)
	q.Call, q.Message = peerapi.CallCoordinate, &peerapi.Coordinate{Partition: target, Request: request}
	var got peerapi.Coordinated
	if _, err = c.Leaders.Ask(ctx, at, q, &got); err != nil {
		return nil, err
	}
	answer := new(A)
	if err = json.Unmarshal(got.Answer, answer); err == nil && c.unpack != nil {
		err = c.unpack(answer)
	}
	if err != nil {
		return nil, errcode.New(errcode.Unknown, "the response of the coordinator of %s cannot be read: %w", at.Name, err)
	}
	return answer, nil
}

// Answer carries out a request of another broker.
func (c *coordinators[C, Q, A]) Answer(ctx context.Context, p *partition.Partition, request []byte) ([]byte, error) {
	r := new(Q)
	if err := json.Unmarshal(request, r); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "a request to the coordinator of %s cannot be read: %w", p.Name(), err)
	}
	answer, err := c.of(p).Serve(ctx, r)
	if err != nil {
		return nil, err
	}
	if c.pack != nil {
		c.pack(r, answer)
	}
	return json.Marshal(answer)
}
