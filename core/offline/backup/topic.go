package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// entryBytes closes a request, which becomes one entry. Readers verify whole entries, so larger ones would slow small
	// fetches down.
	entryBytes = 1 << 20

	transactionsTopic = "__transactions"
	schemasTopic      = "__schema_registry"
)

// ErrNoTopic means that a backup lacks the requested topic.
var ErrNoTopic = errors.New("topic not found")

// Target is the running cluster that RestoreTopic writes to. Implementations are safe for concurrent use and retry
// temporary failures themselves.
type Target interface {
	// BeginRestore creates a topic that clients cannot use yet, or finds that of an interrupted restore.
	BeginRestore(ctx context.Context, r api.TopicRestore) (*api.RestoringTopic, error)
	// Restore appends batches if they begin at the end of a partition's log. It returns the log's offsets either way.
	Restore(ctx context.Context, topic uint64, partition int32, batches []byte) (api.RestoredPartition, error)
	// FinishRestore opens the topic to clients.
	FinishRestore(ctx context.Context, topic uint64, c api.RestoreCompletion) error
}

// TopicOptions configure RestoreTopic.
type TopicOptions struct {
	Target          Target
	Topic           string            // in the backup
	As              string            // in the cluster; "" for the same name
	Config          map[string]string // replaces settings of the backup
	MaxReplication  int16             // 0 for no limit
	KeepRecords     bool              // remove the retention limits
	AllowIncomplete bool              // restore a topic with missing records
	WithoutPipeline bool              // open a topic under its own name although it lacks the original's write pipeline
	WithoutSchemas  bool              // restore into another cluster although the original had schemas
}

// RestoredTopic describes a topic that was restored into a running cluster.
type RestoredTopic struct {
	Backup      string `json:"backup"`
	Topic       string `json:"topic"`
	Partitions  int    `json:"partitions"`
	Replication int16  `json:"replication"`
	Bytes       int64  `json:"bytes"`
	// Warnings say how the topic differs from its original.
	Warnings []string `json:"warnings"`
}

// topicRestoration is one call of RestoreTopic.
type topicRestoration struct {
	*Repository
	target    Target
	topic     uint64 // in the cluster
	committed func() (map[record.Transaction]bool, error)
}

// RestoreTopic creates a topic in a running cluster, with the committed records of a backup at their offsets. Clients
// cannot use the topic before it is complete. After an error or a crash, the same call continues where that one stopped.
func (r *Repository) RestoreTopic(ctx context.Context, m *Manifest, o TopicOptions) (*RestoredTopic, error) {
	image, err := r.image(ctx, m)
	if err != nil {
		return nil, err
	}
	t, part := image.Topic(o.Topic), m.only(o.Topic)
	switch {
	case t == nil:
		return nil, fmt.Errorf("%w: backup %s has no topic %q", ErrNoTopic, m.ID, o.Topic)
	case t.Restoring != "":
		return nil, fmt.Errorf("topic %s was itself being restored at the time of the backup; restore %s instead", t.Name, t.Restoring)
	case part.Incomplete() != nil && !o.AllowIncomplete:
		return nil, part.Incomplete()
	}
	if err := r.checkPresent(ctx, part); err != nil {
		return nil, err
	}
	spec := o.spec(t)
	begin := api.TopicRestore{Source: m.ID + "/" + t.Name, Topic: spec, Aliases: m.Aliases[t.Name], Merged: slices.Contains(m.Merged, t.Name)}
	if image.Topic(schemasTopic) != nil && !o.WithoutSchemas {
		begin.SchemasOf = m.ClusterID
	}
	if begin.Derived, err = r.wasFed(ctx, image, t, part); err != nil {
		return nil, err
	}
	created, err := o.Target.BeginRestore(ctx, begin)
	if err != nil {
		return nil, err
	}
	hadPipeline := image.Pipeline(t.Name) != nil
	result := &RestoredTopic{
		Backup: m.ID, Topic: spec.Name, Partitions: len(part.Partitions), Replication: created.Replication,
		Bytes: part.Bytes() - m.Metadata.Size, Warnings: topicWarnings(part, t, created, hadPipeline && spec.Name != t.Name),
	}
	r.start(result.Bytes)
	rs := &topicRestoration{Repository: r, target: o.Target, topic: created.TopicID}
	rs.committed = sync.OnceValues(func() (map[record.Transaction]bool, error) { return r.committedTransactions(ctx, m) })
	completion := api.RestoreCompletion{NeedsPipeline: hadPipeline && spec.Name == t.Name && !o.WithoutPipeline}
	for _, p := range part.Partitions {
		completion.Partitions = append(completion.Partitions, api.RestoredPartition{StartOffset: p.StartOffset, EndOffset: p.EndOffset})
	}
	if err = r.eachPartition(ctx, part.Partitions, rs.writePartition); err == nil {
		err = o.Target.FinishRestore(ctx, created.TopicID, completion)
	}
	if err != nil {
		remedy := "; repeat the command, or delete the topic"
		if codeOf(err) == errcode.UnknownTopicOrPartition { // the name may now belong to another topic
			remedy = ""
		}
		return nil, fmt.Errorf("the restore of topic %s did not finish%s: %w", spec.Name, remedy, err)
	}
	return result, nil
}

// wasFed reports whether derivations or routes have filled a topic, or its original.
func (r *Repository) wasFed(ctx context.Context, image *metadata.Image, t *metadata.Topic, part *Manifest) (bool, error) {
	if flows.Fed(image, t) {
		return true, nil
	}
	for _, p := range part.Partitions {
		state, err := r.read(ctx, nil, p.State)
		if err != nil {
			return false, err
		}
		if fed, err := partition.WasFed(state); err != nil { // the checksum was right
			return false, fmt.Errorf("%w: %w", ErrNewer, err)
		} else if fed {
			return true, nil
		}
	}
	return false, nil
}

func (o TopicOptions) spec(t *metadata.Topic) api.TopicSpec {
	spec := api.TopicSpec{Name: cmp.Or(o.As, t.Name), Partitions: t.Partitions, Replication: t.Replication, Config: map[string]string{}}
	if o.MaxReplication > 0 {
		spec.Replication = min(spec.Replication, o.MaxReplication)
	}
	maps.Copy(spec.Config, t.Config)
	if o.KeepRecords && t.Config["cleanup.policy"] != string(metadata.CleanupCompact) {
		spec.Config["retention.ms"], spec.Config["retention.bytes"] = "-1", "-1"
	}
	maps.Copy(spec.Config, o.Config)
	return spec
}

func topicWarnings(part *Manifest, t *metadata.Topic, created *api.RestoringTopic, lacksPipeline bool) []string {
	warnings := []string{}
	if err := part.Incomplete(); err != nil {
		warnings = append(warnings, err.Error())
	}
	if created.Replication != t.Replication {
		warnings = append(warnings, fmt.Sprintf("the replication factor is %d instead of %d", created.Replication, t.Replication))
	}
	if lacksPipeline {
		warnings = append(warnings, "the original had a write pipeline, which is not restored; set it before producers write")
	}
	return warnings
}

func (rs *topicRestoration) writePartition(ctx context.Context, p *Partition, pool buffers) error {
	at, err := rs.target.Restore(ctx, rs.topic, p.Number, nil)
	if err != nil {
		return err
	}
	next, pending := at.EndOffset, []byte(nil)
	flush := func() error {
		if len(pending) == 0 {
			return nil
		}
		at, err := rs.target.Restore(ctx, rs.topic, p.Number, pending)
		if err == nil && at.EndOffset < next {
			err = fmt.Errorf("the log ends at offset %d instead of %d; another restore may be writing to it", at.EndOffset, next)
		}
		next, pending = at.EndOffset, pending[:0]
		return err
	}
	rest := *p
	rest.Chunks = slices.DeleteFunc(slices.Clone(p.Chunks), func(k Chunk) bool { return k.To <= next })
	err = rs.eachCommitted(ctx, &rest, pool, rs.committed, func(b record.Batch) error {
		if len(pending)+len(b) > entryBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		if b.NextOffset() <= next {
			return nil
		}
		if b.BaseOffset() < next {
			return damaged("the batch at offset %d overlaps the records before offset %d", b.BaseOffset(), next)
		}
		b.ClearProducer() // the cluster may give the id to another producer, and no marker follows
		pending, next = append(appendGap(pending, next, b.BaseOffset(), 0), b...), b.NextOffset()
		return nil
	})
	if err != nil {
		return err
	}
	pending, next = appendGap(pending, next, p.EndOffset, 0), max(next, p.EndOffset)
	return flush()
}

// eachCommitted visits the batches of a partition that a consumer gets. A transaction without a marker counts if
// committed, which may be nil, lists it.
func (r *Repository) eachCommitted(
	ctx context.Context, p *Partition, pool buffers,
	committed func() (map[record.Transaction]bool, error), visit func(record.Batch) error,
) error {
	state, err := r.read(ctx, nil, p.State)
	if err != nil {
		return err
	}
	outcomes, err := partition.ReadOutcomes(state)
	if err != nil { // the checksum was right
		return fmt.Errorf("%w: %w", ErrNewer, err)
	}
	one := func(b record.Batch) error {
		if b.Count() == 0 || b.NextOffset() <= p.StartOffset || outcomes.Hides(b) || committed == nil && outcomes.Open(b) {
			return nil
		}
		if outcomes.Open(b) {
			if decided, err := committed(); err != nil || !decided[b.Transaction()] {
				return err
			}
		}
		return visit(b)
	}
	return r.eachChunk(ctx, p, pool, func(chunk []byte) error {
		for e, err := range log.ExportedEntries(chunk) {
			if err != nil {
				return damaged("%w", err)
			}
			for b, err := range record.All(e.Data) {
				if err != nil {
					return damaged("offset %d: %w", e.BaseOffset, err)
				}
				if err := one(b); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// committedTransactions returns the transactions whose commit was decided at the cut. Some of their partitions may have
// the marker and others not, so omitting all records without a marker would tear them.
func (r *Repository) committedTransactions(ctx context.Context, m *Manifest) (map[record.Transaction]bool, error) {
	latest, pool := map[string]record.Transaction{}, newBuffers() // by transactional id
	var decoder record.Filter
	note := func(b record.Batch) error {
		records, err := decoder.Decode(b)
		for _, rec := range records {
			var s txn.State
			if len(rec.Value) > 0 {
				err = cmp.Or(err, json.Unmarshal(rec.Value, &s))
			}
			delete(latest, string(rec.Key))
			if s.Status == txn.PrepareCommit {
				latest[string(rec.Key)] = s.Current
			}
		}
		return err
	}
	for _, p := range m.only(transactionsTopic).Partitions {
		if err := r.eachCommitted(ctx, &p, pool, nil, note); err != nil {
			return nil, fmt.Errorf("read the outcomes of transactions from %s: %w", &p, err)
		}
	}
	committed := map[record.Transaction]bool{}
	for _, t := range latest {
		committed[t] = true
	}
	return committed, nil
}
