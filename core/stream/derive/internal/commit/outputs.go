package commit

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// errBehind means that a partition has lost records that were derived into it.
var errBehind = errors.New("the output lost derived records; deriving them again")

// unsynced lists the partitions that have results of records after the saved position. They must be durable before a
// greater position is saved: a power loss could otherwise take the results and leave the position. A partition that had
// its results already counts too, because an earlier task may have ended before it synced them.
type unsynced map[outputPartition]outputPosition

// outputPartition identifies a partition of an output. A topic that is created again under the same name is another.
type outputPartition struct {
	id     metadata.TopicID
	name   string
	number int32
}

// outputPosition is the source offset up to which a partition of a topic has all results.
type outputPosition struct {
	topic transform.Topic
	next  int64
}

func partitionOf(to transform.Topic, number int32) outputPartition {
	return outputPartition{id: to.ID, name: to.Name, number: number}
}

func (u unsynced) note(to transform.Topic, number int32, next int64) {
	u[partitionOf(to, number)] = outputPosition{topic: to, next: next}
}

func isDeleted(err error) bool { return errcode.Is(err, errcode.UnknownTopicOrPartition) }

// positionIn returns an origin's position in a partition of an output; zero if it has none there.
func (w *Writer) positionIn(ctx context.Context, topic transform.Topic, number int32, origin string) (partition.Position, error) {
	d, err := w.options.Topics.Destination(topic, number)
	if err != nil {
		return partition.Position{}, err
	}
	at, _, err := d.Position(ctx, origin)
	return at, err
}

// claimOutputs sets until to the greatest position of an output. The claims keep a replaced leader of the source from
// adding to the results before it.
func (w *Writer) claimOutputs(ctx context.Context) {
	w.until, w.unverified, w.found = max(w.Next(), w.saved), nil, nil
	for _, target := range w.targets {
		for number := range target.Partitions {
			var at partition.Position
			d, err := w.options.Topics.Destination(target, number)
			if err == nil {
				at, _, err = d.Claim(ctx, w.fence, w.Origin)
			}
			switch {
			case isDeleted(err):
			case err != nil && w.unverified == nil:
				w.unverified = fmt.Errorf("cannot determine whether %s/%d already has some of the next records: %w", target.Name, number, err)
			case err == nil && at.Next > w.saved:
				w.unsynced.note(target, number, at.Next)
				w.until, w.found = max(w.until, at.Next), append(w.found, outputPosition{topic: target, next: at.Next})
			}
		}
	}
}

// SyncOutputs makes all results durable, whatever the flush modes of their topics are or were.
func (w *Writer) SyncOutputs(ctx context.Context) error {
	for key, written := range w.unsynced {
		if err := w.syncOutput(ctx, written, key.number); err != nil && !isDeleted(err) {
			return fmt.Errorf("make %s/%d durable: %w", written.topic.Name, key.number, err)
		}
		delete(w.unsynced, key)
	}
	return nil
}

// syncOutput reads the position first, because a partition that was reopened after a failed sync may have lost
// acknowledged records.
func (w *Writer) syncOutput(ctx context.Context, written outputPosition, number int32) error {
	d, err := w.options.Topics.Destination(written.topic, number)
	if err != nil {
		return err
	}
	at, _, err := d.Position(ctx, w.Origin)
	if err != nil {
		return err
	}
	if at.Next < written.next {
		return errBehind
	}
	return d.Sync(ctx)
}

// HasWritten reports whether any task of the step has written to a topic.
func (w *Writer) HasWritten(ctx context.Context, topic transform.Topic) (bool, error) {
	source := w.SourceTopic()
	for from := int32(0); source != nil && from < source.Partitions; from++ {
		for number := range topic.Partitions {
			at, err := w.positionIn(ctx, topic, number, step.Origin(w.Meta.ID, from))
			if !isDeleted(err) && (err != nil || at.Origin != "") {
				return err == nil, err
			}
		}
	}
	return false, nil
}
