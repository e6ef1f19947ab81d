package coordination

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/txn"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// checkTransactionsEvery is how often participants ask whether the transactions that they wait for are still known.
const checkTransactionsEvery = 5 * time.Second

// partitionOfProducer is the partition of the transactional id that has a producer id. So the header of a batch suffices to find
// its coordinator, wherever a pipeline routes it.
func partitionOfProducer(id int64) int32 { return int32(id % internalPartitions) }

// NewProducerID implements txn.Cluster.
func (x *Transactions) NewProducerID(ctx context.Context, transactionalID string) (int64, error) {
	for {
		if id, err := x.IDs.Next(ctx); err != nil || partitionOfProducer(id) == partitionOf(transactionalID) {
			return id, err
		}
	}
}

// Go implements txn.Cluster. Only the broker's own tasks call it.
func (x *Transactions) Go(task func(ctx context.Context)) {
	x.Tasks.Go(func() { task(x.Lifetime) })
}

// Stage implements txn.Cluster.
func (x *Transactions) Stage(ctx context.Context, t record.Transaction, group string, at api.GroupPosition) error {
	r := offsetsRequest(groups.Stage, group, &at)
	r.Transaction, r.Logs = t.String(), x.groups.endsBefore(ctx, r.Offsets)
	_, err := x.groups.coordinate(ctx, r)
	return unknownMember(r, err)
}

// Mark implements txn.Cluster.
func (x *Transactions) Mark(ctx context.Context, t record.Transaction, p txn.Participant, commit bool) error {
	return x.WriteMarker(ctx, record.Marker{Of: record.Numbered{Transaction: t}, Commit: commit}, p)
}

// WriteMarker implements txn.MarkerWriter.
func (x *Transactions) WriteMarker(ctx context.Context, m record.Marker, p txn.Participant) error {
	if p.Group != "" {
		_, err := x.groups.coordinate(ctx, &groups.Request{Do: groups.Resolve, Group: p.Group, Transaction: m.Of.String(), Committed: m.Commit})
		if errcode.Is(err, errcode.GroupIDNotFound) {
			return nil
		}
		return err
	}
	to := transform.Topic{ID: metadata.TopicID(p.TopicID), Name: p.Topic}
	d, err := x.Writer.Find(to, p.Partition)
	if x.Fresh.MayKnow(ctx, &err, p.Topic) {
		d, err = x.Writer.Find(to, p.Partition)
	}
	if err == nil {
		_, err = d.Append(ctx, partition.Append{Data: m.Batch(time.Now().UnixMilli())})
	}
	if image := x.Meta.Image(); image.Knew(to.ID) && image.TopicByID(to.ID) == nil {
		return nil // deleted, and not just unknown here so far
	}
	return err
}

// Append writes to a partition that this broker leads. If the records begin a transaction there, its coordinator is told first.
func (x *Transactions) Append(ctx context.Context, p *partition.Partition, is peerapi.Partition, a partition.Append) (partition.Appended, error) {
	done, err := p.Append(ctx, a)
	if !errors.Is(err, partition.ErrUnregistered) {
		return done, err
	}
	answer, err := x.coordinate(ctx, &txn.Request{
		Do: txn.Add, Transaction: record.Batch(a.Data).Transaction(), Participant: txn.Participant{TopicID: is.TopicID, Topic: is.Topic, Partition: is.Number},
		Sequenced: record.Batch(a.Data).HasSequence(),
	})
	if err != nil && errcode.From(err).Retriable() { // it is not about this partition's leader
		err = errcode.New(errcode.CoordinatorNotAvailable, "append %s: nothing was written because the transaction coordinator could not be notified: %w", p.Name(), err)
	}
	if err != nil {
		return done, err
	}
	a.Registered, a.Serial = true, answer.Serial
	return p.Append(ctx, a)
}

// Watch aborts hanging transactions until ctx ends.
func (x *Transactions) Watch(ctx context.Context) {
	for request.Rest(ctx, checkTransactionsEvery); ctx.Err() == nil; request.Rest(ctx, checkTransactionsEvery) {
		if x.Catalog.Table().Topics.Get(catalog.TransactionsTopic) != nil {
			x.retryFailures(ctx)
			x.abortHanging(ctx)
		}
	}
}

// abortHanging ends the transactions that participants here wait for and no coordinator will end: offsets that reached their group
// after the marker, and records whose coordinator has lost its state, as by the restore of a backup. A transaction that is just
// complete has left its marker first, so that this one does nothing.
func (x *Transactions) abortHanging(ctx context.Context) {
	var checks errgroup.Group
	checks.SetLimit(request.AppendParallelism)
	check := func(t record.Numbered, p txn.Participant) {
		checks.Go(func() error {
			answer, err := x.coordinate(ctx, &txn.Request{Do: txn.Check, Transaction: t.Transaction, Serial: t.Serial, Participant: p})
			if err != nil || answer.Awaited {
				return err
			}
			return x.WriteMarker(ctx, record.Marker{Of: t}, p)
		})
	}
	x.eachWaiting(check)
	if err := checks.Wait(); err != nil {
		x.Logger.Debug("cannot check open transactions; retrying", "error", err)
	}
}

// eachWaiting calls visit for the partitions and groups that this broker leads, with each transaction that is open there.
func (x *Transactions) eachWaiting(visit func(record.Numbered, txn.Participant)) {
	for s := range x.Catalog.States {
		for number, p := range s.Replicas {
			if !p.Leads() {
				continue
			}
			for _, t := range partition.Unended(p) {
				visit(t, txn.Participant{TopicID: uint64(s.ID), Topic: s.Name, Partition: number})
			}
		}
	}
	for c := range x.groups.led {
		for group, name := range c.Pending {
			if t, err := record.ParseNumbered(name); err == nil {
				visit(t, txn.Participant{Group: group})
			}
		}
	}
}
