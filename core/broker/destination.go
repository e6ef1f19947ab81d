package broker

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/derive"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/peerapi"
	"github.com/wasmill/wasmill/core/transform"
)

// destination is a partition that a request or a derivation writes to, whichever broker leads it. It implements
// derive.Destination.
type destination struct {
	topic   transform.Topic
	number  int32
	at      *catalog.Place
	phases  request.Phases
	leaders *remote.Leaders

	transactions transactionCoordinator
}

// Position implements derive.Destination.
func (d *destination) Position(ctx context.Context, origin string) (partition.Position, bool, error) {
	for !d.at.Here() {
		var answer peerapi.PositionIs
		err := d.ask(ctx, remote.Question{Call: peerapi.CallPosition, Message: &peerapi.Position{Partition: d.target(), Origin: origin}, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Position, answer.Known, err
		}
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return partition.Position{}, false, err
	}
	return p.Position(ctx, origin)
}

// Claim implements derive.Destination.
func (d *destination) Claim(ctx context.Context, f partition.Fence, origin string) (partition.Position, bool, error) {
	if d.leaders.Alone() {
		f = partition.Fence{} // no other broker can have led the source since the last claim: there is nobody to refuse
	}
	for !d.at.Here() {
		var answer peerapi.PositionIs
		m := peerapi.Claim{Position: peerapi.Position{Partition: d.target(), Origin: origin}, Fence: f}
		err := d.ask(ctx, remote.Question{Call: peerapi.CallClaim, Message: &m, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Position, answer.Known, err
		}
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return partition.Position{}, false, err
	}
	return p.Claim(ctx, f, origin)
}

// Append implements derive.Destination: it writes and waits for the acknowledgement.
func (d *destination) Append(ctx context.Context, a partition.Append) (done partition.Appended, err error) {
	ctx, ph := d.phases.Begin(ctx, request.PhaseAppend, d.topic.Name, d.number)
	defer func() { ph.End(err) }()
	for !d.at.Here() {
		var answer peerapi.Appended
		err := d.ask(ctx, remote.Question{
			Call: peerapi.CallAppend, Message: &peerapi.Append{Partition: d.target(), Positions: a.Positions, Fence: a.Fence},
			Batches: [][]byte{a.Data}, Repeatable: len(a.Positions) > 0 || a.IsMarker(),
		}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return partition.Appended(answer), err
		}
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return partition.Appended{}, err
	}
	return d.transactions.Append(ctx, p, d.target(), a)
}

// Sync implements derive.Destination.
func (d *destination) Sync(ctx context.Context) error {
	for !d.at.Here() {
		err := d.ask(ctx, remote.Question{Call: peerapi.CallSync, Message: &peerapi.Sync{Partition: d.target()}, Repeatable: true}, &peerapi.Done{})
		if !errors.Is(err, remote.ErrHere) {
			return err
		}
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return err
	}
	return p.Sync(ctx)
}

// deleteRecords deletes the records before an offset, and returns the log start offset that there is then.
func (d *destination) deleteRecords(ctx context.Context, before int64) (int64, error) {
	for !d.at.Here() {
		var answer peerapi.Offset
		err := d.ask(ctx, remote.Question{Call: peerapi.CallDeleteRecords, Message: &peerapi.DeleteRecords{Partition: d.target(), Before: before}, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Offset, err
		}
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return 0, err
	}
	return p.DeleteRecords(ctx, before)
}

// plan is that of an idempotent producer. A leader that is not known is not looked for.
func (d *destination) plan(ctx context.Context, producerID int64) (string, error) {
	if !d.at.Here() && d.leaders.Peers != nil {
		var answer peerapi.PlanIs
		_, err := d.leaders.Call(ctx, d.at.Leader().ID, remote.Question{Call: peerapi.CallPlan, Message: &peerapi.Plan{Partition: d.target(), ProducerID: producerID}}, &answer)
		return answer.Plan, err
	}
	p, err := d.at.ToWrite()
	if err != nil {
		return "", err
	}
	return p.Plan(producerID)
}

func (d *destination) ask(ctx context.Context, q remote.Question, answer peerapi.Message) error {
	_, err := d.leaders.Ask(ctx, d.at, q, answer)
	return err
}

func (d *destination) target() peerapi.Partition {
	return peerapi.Partition{TopicID: uint64(d.topic.ID), Topic: d.topic.Name, Number: d.number}
}

// find finds a partition to write to, of the topic as it was when t was looked up. Topics of the same name
// that were made since are others.
func (d destinations) find(t transform.Topic, number int32) (*destination, error) {
	s, err := d.Writable(t.Name)
	if err == nil && s.ID != t.ID {
		err = errcode.New(errcode.UnknownTopicOrPartition, "topic %q has been deleted and made again; retry", t.Name)
	}
	if err != nil {
		return nil, err
	}
	at, err := s.Place(number)
	if err != nil {
		return nil, err
	}
	return &destination{topic: t, number: number, at: at, phases: d.phases, leaders: d.leaders, transactions: d.transactions}, nil
}

// destinations is the catalog as pipelines and derivations see it.
type destinations struct {
	*catalog.Catalog
	phases  request.Phases
	image   func() *metadata.Image
	leaders *remote.Leaders

	transactions transactionCoordinator
}

// Topic implements transform.Topics.
func (d destinations) Topic(name string) (transform.Topic, error) {
	s, err := d.Writable(name)
	if err != nil {
		return transform.Topic{}, err
	}
	return s.Routing(), nil
}

// All implements derive.Topics.
func (d destinations) All(yield func(transform.Topic) bool) {
	for s := range d.States {
		if !yield(s.Routing()) {
			return
		}
	}
}

// Followed implements derive.Topics.
func (d destinations) Followed(name string) bool {
	return d.image().Derived(func(topic string) bool { return topic == name })
}

// Destination implements derive.Topics.
func (d destinations) Destination(t transform.Topic, number int32) (derive.Destination, error) {
	return d.find(t, number)
}
