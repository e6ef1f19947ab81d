package produce

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Destination is a partition that a request or a derivation writes to, whichever broker leads it. It implements
// derive.Destination.
type Destination struct {
	Topic  transform.Topic
	Number int32
	At     *catalog.Place
	// Through is the transform.Pipeline.InboundVersion that appended records have passed. The leader refuses them with
	// VERSION_CONFLICT if its topic has another.
	Through uint64

	served *catalog.Topic
	all    Destinations
}

// Position implements derive.Destination.
func (d *Destination) Position(ctx context.Context, origin string) (partition.Position, bool, error) {
	for !d.At.Here() {
		var answer peerapi.PositionIs
		err := d.ask(ctx, remote.Question{Call: peerapi.CallPosition, Message: &peerapi.Position{Partition: d.target(), Origin: origin}, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Position, answer.Known, err
		}
	}
	p, err := d.At.ToWrite()
	if err != nil {
		return partition.Position{}, false, err
	}
	return p.Position(ctx, origin)
}

// Claim implements derive.Destination.
func (d *Destination) Claim(ctx context.Context, f partition.Fence, origin string) (partition.Position, bool, error) {
	if d.all.Leaders.Alone() {
		f = partition.Fence{} // no other broker can have led the source since the last claim: there is nobody to refuse
	}
	for !d.At.Here() {
		var answer peerapi.PositionIs
		m := peerapi.Claim{Position: peerapi.Position{Partition: d.target(), Origin: origin}, Fence: f}
		err := d.ask(ctx, remote.Question{Call: peerapi.CallClaim, Message: &m, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Position, answer.Known, err
		}
	}
	p, err := d.At.ToWrite()
	if err != nil {
		return partition.Position{}, false, err
	}
	return p.Claim(ctx, f, origin)
}

// Append implements derive.Destination: it writes and waits for the acknowledgement.
func (d *Destination) Append(ctx context.Context, a partition.Append) (done partition.Appended, err error) {
	ctx, ph := d.all.Phases.Begin(ctx, request.PhaseAppend, d.Topic.Name, d.Number)
	defer func() { ph.End(err) }()
	for !d.At.Here() {
		m := peerapi.Append{Partition: d.target(), Positions: a.Positions, Fence: a.Fence}
		q := remote.Question{
			Call: peerapi.CallAppend, Message: &m, Batches: [][]byte{a.Data}, Repeatable: len(a.Positions) > 0 || a.IsMarker(),
			Guard: a.Guard,
		}
		if d.Through != 0 {
			q.Call, q.Message = peerapi.CallAppendThrough, &peerapi.AppendThrough{Append: m, Pipeline: d.Through}
		}
		var answer peerapi.Appended
		if err := d.ask(ctx, q, &answer); !errors.Is(err, remote.ErrHere) {
			return partition.Appended(answer), err
		}
	}
	if !a.IsMarker() {
		if err := d.served.Permits.Await(ctx); err != nil {
			return partition.Appended{}, err
		}
	}
	return d.AppendHere(ctx, a)
}

// AppendHere is Append at the leader. It does not wait for the lease, because a remote sender must then check its own
// permit again.
func (d *Destination) AppendHere(ctx context.Context, a partition.Append) (partition.Appended, error) {
	p, err := d.At.ToWrite()
	if err != nil {
		return partition.Appended{}, err
	}
	if err := (runs{d.all}).admit(ctx, p, a); err != nil {
		return partition.Appended{}, err
	}
	if !a.IsMarker() { // ending a transaction does not depend on the metadata
		permit := d.served.Permits.Hold() // first: the pipeline must not be older than the permit
		defer permit.Leave()
		if d.served.Write.Current().InboundVersion() != d.Through {
			return partition.Appended{}, errcode.New(errcode.VersionConflict,
				"the pipeline of topic %q changed during the write", d.Topic.Name)
		}
		if err := d.all.noteEnd(ctx, d.served.Now(), d.Number, p); err != nil {
			return partition.Appended{}, err
		}
		a.Guard = guards{a.Guard, permit}
	}
	return d.all.Transactions.Append(ctx, p, d.target(), a)
}

// guards are the permits of a sender, which may be nil, and of the destination.
type guards struct{ sender, destination partition.Guard }

func (g guards) Check() error {
	if g.sender != nil {
		if err := g.sender.Check(); err != nil {
			return err
		}
	}
	return g.destination.Check()
}

// Sync implements derive.Destination.
func (d *Destination) Sync(ctx context.Context) error {
	for !d.At.Here() {
		err := d.ask(ctx, remote.Question{Call: peerapi.CallSync, Message: &peerapi.Sync{Partition: d.target()}, Repeatable: true}, &peerapi.Done{})
		if !errors.Is(err, remote.ErrHere) {
			return err
		}
	}
	p, err := d.At.ToWrite()
	if err != nil {
		return err
	}
	return p.Sync(ctx)
}

// DeleteRecords deletes the records before an offset, and returns the log start offset that there is then.
func (d *Destination) DeleteRecords(ctx context.Context, before int64) (int64, error) {
	for !d.At.Here() {
		var answer peerapi.Offset
		err := d.ask(ctx, remote.Question{Call: peerapi.CallDeleteRecords, Message: &peerapi.DeleteRecords{Partition: d.target(), Before: before}, Repeatable: true}, &answer)
		if !errors.Is(err, remote.ErrHere) {
			return answer.Offset, err
		}
	}
	p, err := d.At.ToWrite()
	if err != nil {
		return 0, err
	}
	return p.DeleteRecords(ctx, before)
}

// plan returns the plan of an idempotent producer. Only with search does it wait for a leader that is not known.
func (d *Destination) plan(ctx context.Context, producerID int64, search bool) (string, error) {
	for !d.At.Here() && d.all.Leaders.Peers != nil {
		var answer peerapi.PlanIs
		q := remote.Question{Call: peerapi.CallPlan, Message: &peerapi.Plan{Partition: d.target(), ProducerID: producerID}, Repeatable: true}
		if !search {
			_, err := d.all.Leaders.Call(ctx, d.At.Leader().ID, q, &answer)
			return answer.Plan, err
		}
		if err := d.ask(ctx, q, &answer); !errors.Is(err, remote.ErrHere) {
			return answer.Plan, err
		}
	}
	p, err := d.At.ToWrite()
	if err != nil {
		return "", err
	}
	return p.Plan(producerID)
}

func (d *Destination) ask(ctx context.Context, q remote.Question, answer peerapi.Message) error {
	_, err := d.all.Leaders.Ask(ctx, d.At, q, answer)
	return err
}

func (d *Destination) target() peerapi.Partition {
	return peerapi.Partition{TopicID: uint64(d.Topic.ID), Topic: d.Topic.Name, Number: d.Number}
}

// Find finds a partition to write to, of the topic as it was when t was looked up. Topics of the same name
// that were made since are others.
func (d Destinations) Find(t transform.Topic, number int32) (*Destination, error) {
	s, err := d.writableOrChangelog(t.Name)
	if err == nil && s.ID != t.ID {
		err = errcode.New(errcode.UnknownTopicOrPartition, "topic %q was deleted and recreated; retry", t.Name)
	}
	if err != nil {
		return nil, err
	}
	at, err := s.Place(number)
	if err != nil {
		return nil, err
	}
	return &Destination{Topic: t, Number: number, At: at, served: s.Topic, all: d}, nil
}

// Destinations is the catalog as pipelines and derivations see it.
type Destinations struct {
	*catalog.Catalog
	Phases  request.Phases
	Image   func() *metadata.Image
	Leaders *remote.Leaders

	Transactions Transactions
	// Note proposes a fact that the metadata must have before a write.
	Note func(context.Context, metadata.Command) error
	// Workers holds the broker's MaxRouteWorkers.
	Workers *semaphore.Weighted
}

// Topic implements transform.Topics.
func (d Destinations) Topic(name string) (transform.Topic, error) {
	s, err := d.Writable(name)
	if err != nil {
		return transform.Topic{}, err
	}
	return s.Routing(), nil
}

// All implements derive.Topics.
func (d Destinations) All(yield func(transform.Topic) bool) {
	for s := range d.States {
		if s.Meta.Link == nil && s.Meta.Restoring == "" && !yield(s.Routing()) {
			return
		}
	}
}

// Followed implements derive.Topics.
func (d Destinations) Followed(name string) bool {
	return d.Image().Derived(func(topic string) bool { return topic == name })
}

// Destination implements derive.Topics.
func (d Destinations) Destination(t transform.Topic, number int32) (derive.Destination, error) {
	return d.Find(t, number)
}
