package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// A topic is restored like a linked topic is filled: a partition.Copier appends batches at their original offsets, and
// gap batches in between. The end of each log is the progress, so every request can be repeated.

const (
	maxSourceBytes = 512
	keyMinInSync   = "min.insync.replicas"
)

// restoreStep is a request to the leader of a partition.
type restoreStep struct {
	Topic     metadata.TopicID `json:"topic"`
	Partition int32            `json:"partition"`
	// Seal asks to check the end of the log, to delete what precedes the start, and to sync.
	Seal *api.RestoredPartition `json:"seal,omitempty"`
}

// BeginRestore creates a topic that clients cannot use until FinishRestore, or finds that of an interrupted restore.
func (svc *Service) BeginRestore(ctx context.Context, r api.TopicRestore) (*api.RestoringTopic, error) {
	if r.Source == "" || len(r.Source) > maxSourceBytes {
		return nil, errcode.New(errcode.InvalidRequest, "source must have 1 to %d bytes", maxSourceBytes)
	}
	name := r.Topic.Name
	if err := cmp.Or(catalog.RefuseInternal(name), svc.Refresh(ctx)); err != nil {
		return nil, err
	}
	if r.SchemasOf != "" && r.SchemasOf != svc.Image().ClusterID() {
		return nil, errcode.New(errcode.InvalidRequest, "the backup is of another cluster, whose schema ids can have other meanings "+
			"here; if the topic's records have no schema ids, or this cluster has the same schemas, add --without-schemas")
	}
	if svc.Image().Topic(name) == nil {
		c := svc.creation(r)
		if r.Aliases != nil {
			c.Aliases = new(metadata.FieldAliases)
			if err := json.Unmarshal(r.Aliases, &c.Aliases.List); err != nil {
				return nil, errcode.New(errcode.InvalidRequest, "aliases must be those of a backup session: %w", err)
			}
		}
		if err := svc.Topics.CreatePlaced(ctx, c); err != nil {
			return nil, err
		}
	}
	switch t := svc.Image().Topic(name); {
	case t == nil:
		return nil, errDeleted
	case t.Restoring == "":
		return nil, errcode.New(errcode.TopicAlreadyExists, "topic %s already exists; restore under another name, or delete it", name)
	case t.Restoring != r.Source:
		return nil, errcode.New(errcode.TopicAlreadyExists,
			"topic %s has an unfinished restore of %s; repeat that restore, or delete the topic", name, t.Restoring)
	case !sameSettings(t.Config, r.Topic.Config):
		return nil, errcode.New(errcode.TopicAlreadyExists,
			"topic %s has an unfinished restore with other settings; repeat it with the same options, or delete the topic", name)
	default:
		return &api.RestoringTopic{TopicID: uint64(t.ID), Replication: t.Replication}, nil
	}
}

// sameSettings ignores the setting that creation fits to the cluster.
func sameSettings(a, b map[string]string) bool {
	a, b = maps.Clone(a), maps.Clone(b)
	delete(a, keyMinInSync)
	delete(b, keyMinInSync)
	return maps.Equal(a, b)
}

var errDeleted = errcode.New(errcode.UnknownTopicOrPartition, "the topic was deleted during its restore")

// creation fits the replication of a restored topic to this cluster.
func (svc *Service) creation(r api.TopicRestore) metadata.CreateTopic {
	c := metadata.CreateTopic{
		Name: r.Topic.Name, Partitions: r.Topic.Partitions, Config: maps.Clone(r.Topic.Config), Restoring: r.Source,
		Fed: r.Derived, Merged: r.Merged,
		Replication: max(min(r.Topic.Replication, admin.Accepting(svc.Image())), int16(svc.Topics.MinReplication), 1),
	}
	majority := int(c.Replication)/2 + 1
	if config, err := metadata.ParseExtendedConfig(c.Config); err == nil && config.MinInSync > majority {
		c.Config[keyMinInSync] = strconv.Itoa(majority)
	}
	return metadata.Extend(c).(metadata.CreateTopic)
}

// Restore appends batches to a partition if they begin at the end of its log. It returns the log's offsets either way.
func (svc *Service) Restore(ctx context.Context, topic uint64, number int32, batches []byte) (api.RestoredPartition, error) {
	return svc.askLeader(ctx, restoreStep{Topic: metadata.TopicID(topic), Partition: number}, batches)
}

// FinishRestore makes a restored topic durable and opens it to clients. It is idempotent.
func (svc *Service) FinishRestore(ctx context.Context, topic uint64, c api.RestoreCompletion) (name string, _ error) {
	if err := svc.Refresh(ctx); err != nil {
		return "", err
	}
	t := svc.Image().TopicByID(metadata.TopicID(topic))
	switch {
	case t == nil:
		return "", errDeleted
	case t.Restoring == "":
		return t.Name, svc.Topics.Changes.AwaitServed(ctx)
	case len(c.Partitions) != int(t.Partitions):
		return "", errcode.New(errcode.InvalidRequest, "topic %s has %d partitions, but the restore has %d; delete the topic, "+
			"then restore it again", t.Name, t.Partitions, len(c.Partitions))
	case c.NeedsPipeline && svc.Image().Pipeline(t.Name) == nil:
		return "", errcode.New(errcode.TopicReadOnly, "the records are restored, but the original had a write pipeline that "+
			"producers would now bypass; first set a pipeline on topic %s, or add --without-pipeline", t.Name)
	}
	g, sealing := errgroup.WithContext(ctx)
	g.SetLimit(catalog.StartParallelism)
	for number := range t.Partitions {
		g.Go(func() error {
			_, err := svc.askLeader(sealing, restoreStep{t.ID, number, &c.Partitions[number]}, nil)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return "", err
	}
	_, err := svc.Topics.Changes.Serve(ctx, metadata.FinishRestore{Topic: t.ID}, t.Name)
	return t.Name, err
}

// restoring finds a partition of a topic whose restore is unfinished.
func (svc *Service) restoring(ctx context.Context, s restoreStep) (*catalog.Place, error) {
	if !svc.Image().Knew(s.Topic) {
		if err := svc.Refresh(ctx); err != nil {
			return nil, err
		}
	}
	t := svc.Image().TopicByID(s.Topic)
	if t == nil {
		return nil, errDeleted
	}
	if t.Restoring == "" {
		return nil, errcode.New(errcode.VersionConflict, "topic %s is not being restored; another restore may have finished it", t.Name)
	}
	served := svc.Catalog.Table().Topics.Get(t.Name)
	if served == nil || served.ID != t.ID {
		return nil, errcode.New(errcode.NotLeaderOrFollower, "topic %s is not open yet; retry", t.Name)
	}
	return served.Now().Place(s.Partition)
}

// askLeader runs a step on the leader of its partition, and looks for that broker for a while.
func (svc *Service) askLeader(ctx context.Context, s restoreStep, batches []byte) (result api.RestoredPartition, _ error) {
	question, until := remote.Question{Repeatable: true}, time.Now().Add(remote.LeaderWait)
	for retries := remote.LeaderBackoff(); ; retries.Wait(ctx.Done()) {
		at, err := svc.restoring(ctx, s)
		if err != nil {
			return result, err
		}
		to := svc.ID
		if !at.Here() {
			to = at.Leader().ID
		}
		response, err := svc.call(ctx, to, message{Step: stepRestore, Restore: &s, batches: batches})
		if err == nil {
			err = json.Unmarshal(response, &result)
			return result, err
		}
		if !question.MayRepeat(err) || ctx.Err() != nil || time.Now().After(until) {
			return result, svc.Topics.Leaders.Failure(at, to, question, err)
		}
		if to != svc.ID {
			at.Redirected(to, err)
		}
	}
}

func (svc *Service) restoreHere(ctx context.Context, s restoreStep, batches []byte) ([]byte, error) {
	at, err := svc.restoring(ctx, s)
	if err != nil {
		return nil, err
	}
	p, err := at.ToWrite()
	if err != nil {
		return nil, err
	}
	copier, err := partition.NewCopier(p)
	if err == nil && len(batches) > 0 {
		err = appendRestored(ctx, copier, batches)
	}
	if err == nil && s.Seal != nil {
		err = seal(ctx, p, copier, *s.Seal)
	}
	if err != nil {
		return nil, err
	}
	bounds, _ := copier.State()
	return json.Marshal(api.RestoredPartition{StartOffset: bounds.LogStart, EndOffset: bounds.HighWatermark})
}

func appendRestored(ctx context.Context, copier partition.Copier, batches []byte) error {
	e := partition.Copied{From: -1, Note: partition.RestoreNote}
	for b, err := range record.All(batches) {
		if err == nil {
			err = b.CheckHeader(record.StoredLimits())
		}
		if err != nil {
			return errcode.New(errcode.CorruptMessage, "%w", err)
		}
		if e.From < 0 {
			e.From, e.To = b.BaseOffset(), b.BaseOffset()
		}
		if e.From < 0 || b.BaseOffset() != e.To || b.NextOffset() <= e.To ||
			b.ProducerID() >= 0 || b.IsTransactional() || b.IsControl() && !b.IsGap() {
			return errcode.New(errcode.InvalidRequest,
				"the batch at offset %d has a producer, is a marker or does not follow the previous batch", b.BaseOffset())
		}
		e.To = b.NextOffset()
	}
	e.Data = bytes.Clone(batches) // the entry may outlive the request
	if err := copier.Append(ctx, e); !errors.Is(err, partition.ErrOtherOffset) {
		return err
	}
	return nil
}

func seal(ctx context.Context, p *partition.Partition, copier partition.Copier, want api.RestoredPartition) error {
	bounds, _ := copier.State()
	if bounds.HighWatermark != want.EndOffset || want.StartOffset > want.EndOffset {
		return errcode.New(errcode.VersionConflict, "partition %s ends at offset %d, but the backup has offsets %d to %d; repeat the restore",
			p.Name(), bounds.HighWatermark, want.StartOffset, want.EndOffset)
	}
	if bounds.LogStart > want.StartOffset {
		return errcode.New(errcode.VersionConflict, "partition %s has lost the offsets before %d; delete the topic, then restore it again",
			p.Name(), bounds.LogStart)
	}
	if bounds.LogStart < want.StartOffset {
		if err := copier.Trim(want.StartOffset); err != nil {
			return err
		}
	}
	return p.Sync(ctx)
}
