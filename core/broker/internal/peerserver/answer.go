package peerserver

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Server answers what other brokers ask about partitions that this one leads. It asks nobody else: who asks the wrong
// broker is told which one leads. So NOT_LEADER_OR_FOLLOWER always means that nothing was done.
type Server struct {
	produce.Destinations
	ID          raft.ServerID
	Writer      *produce.Writer // that counts nothing: the broker that has a client's request counts it
	Reader      *fetch.Reader
	Derivations *derive.Manager
	Internal    map[string]coordination.InternalTopic
	Fresh       *reconcile.Freshness
	Logger      *slog.Logger
}

// Listen begins to answer the other brokers.
func (a *Server) Listen(peers remote.Peers) {
	peers.Handle(peerapi.Service, a.answer)
	peers.Handle(remote.ServiceApply, a.Fresh.AnswerApply)
}

// answer carries out a call of another broker.
func (a *Server) answer(ctx context.Context, from raft.ServerID, payload []byte) (answer []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			a.Logger.Error("panic while handling a request from another broker; please report this", "broker", from, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
			err = errcode.New(errcode.Unknown, "the request failed on the partition leader; see the leader's log")
		}
	}()
	h, payload, err := peerapi.DecodeHeader(payload)
	if err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "%w", err)
	}
	r := peerRequest{Server: a, from: from, header: h, payload: payload}
	if h.Call == peerapi.CallOnBehalf {
		return a.onBehalf(ctx, r)
	}
	return a.dispatch(ctx, r)
}

// onBehalf carries out the wrapped call for a client of the other broker.
func (a *Server) onBehalf(ctx context.Context, r peerRequest) ([]byte, error) {
	var m peerapi.OnBehalf
	wrapped, err := peerapi.Decode(r.payload, &m)
	if err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "%w", err)
	}
	r.header.Call, r.payload = m.Call, wrapped
	meter := new(auth.FuelMeter)
	answer, err := a.dispatch(auth.WithMeter(auth.WithPrincipal(ctx, m.Principal), meter), r)
	charged := peerapi.Charged{Fuel: meter.Take()}
	if err != nil {
		charged.Error = errcode.From(err)
	}
	return peerapi.AppendAnswer(answer, &charged), nil
}

func (a *Server) dispatch(ctx context.Context, r peerRequest) ([]byte, error) {
	h := r.header
	switch h.Call {
	case peerapi.CallProduce:
		return carryOut(ctx, r, a.produce)
	case peerapi.CallProduceIn:
		return carryOut(ctx, r, a.produceIn)
	case peerapi.CallAppend:
		return carryOut(ctx, r, a.append)
	case peerapi.CallAppendThrough:
		return carryOut(ctx, r, a.appendThrough)
	case peerapi.CallPosition:
		return carryOut(ctx, r, a.position)
	case peerapi.CallClaim:
		return carryOut(ctx, r, a.claim)
	case peerapi.CallSync:
		return carryOut(ctx, r, a.sync)
	case peerapi.CallResolve:
		return carryOut(ctx, r, a.resolve)
	case peerapi.CallDeleteRecords:
		return carryOut(ctx, r, a.deleteRecords)
	case peerapi.CallCheckKey:
		return carryOut(ctx, r, a.checkKey)
	case peerapi.CallPlan:
		return carryOut(ctx, r, a.plan)
	case peerapi.CallDescribe:
		return carryOut(ctx, r, a.describe)
	case peerapi.CallDerivation:
		return carryOut(ctx, r, a.derivation)
	case peerapi.CallDerivationInstances:
		return carryOut(ctx, r, a.derivationInstances)
	case peerapi.CallReport:
		return carryOut(ctx, r, a.report)
	case peerapi.CallReportTimers:
		return carryOut(ctx, r, a.reportTimers)
	case peerapi.CallReportClocks:
		return carryOut(ctx, r, a.reportClocks)
	case peerapi.CallMeasure:
		return carryOut(ctx, r, a.measure)
	case peerapi.CallDescribeTiers:
		return carryOut(ctx, r, a.describeTiers)
	case peerapi.CallMeasureTiers:
		return carryOut(ctx, r, a.measureTiers)
	case peerapi.CallCoordinate:
		return carryOut(ctx, r, a.coordinate)
	case peerapi.CallValidate:
		return carryOut(ctx, r, a.validate)
	case peerapi.CallFetch, peerapi.CallFetchEpochs:
		var m peerapi.Fetch
		if _, err := r.decode(ctx, &m); err != nil {
			return nil, err
		}
		return a.Reader.FetchForPeer(ctx, &m, h.Call == peerapi.CallFetchEpochs)
	}
	return nil, errcode.New(errcode.UnsupportedVersion, "broker %s sent call %d, which this version does not support", r.from, h.Call)
}

// peerRequest is a call of another broker whose header has been read.
type peerRequest struct {
	*Server
	from    raft.ServerID
	header  peerapi.Header
	payload []byte
}

// decode reads the request, and waits until what it names is served here as its sender knows it.
func (r peerRequest) decode(ctx context.Context, m peerapi.Request) (batches []byte, err error) {
	if batches, err = peerapi.Decode(r.payload, m); err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "%w", err)
	}
	for name := range m.Names {
		if err := r.Fresh.CatchUp(ctx, r.header.Metadata, name); err != nil {
			return nil, err
		}
	}
	return batches, nil
}

// carryOut carries out a request whose answer has no batches.
func carryOut[Q any, P interface {
	*Q
	peerapi.Request
}, A peerapi.Message](ctx context.Context, r peerRequest, do func(ctx context.Context, m P, batches []byte) (A, error)) ([]byte, error) {
	m := P(new(Q))
	batches, err := r.decode(ctx, m)
	if err != nil {
		return nil, err
	}
	answer, err := do(ctx, m, batches)
	if err != nil {
		return nil, err
	}
	return peerapi.EncodeAnswer(answer), nil
}

// led is a partition that this broker leads.
func (a *Server) led(p peerapi.Partition) (*partition.Partition, error) {
	d, err := a.Find(transform.Topic{ID: metadata.TopicID(p.TopicID), Name: p.Topic}, p.Number)
	if err != nil {
		return nil, err
	}
	if !d.At.Here() {
		return nil, d.At.Elsewhere()
	}
	return d.At.ToWrite()
}

func (a *Server) append(ctx context.Context, m *peerapi.Append, batches []byte) (*peerapi.Appended, error) {
	return a.appendThrough(ctx, &peerapi.AppendThrough{Append: *m}, batches)
}

func (a *Server) appendThrough(ctx context.Context, m *peerapi.AppendThrough, batches []byte) (*peerapi.Appended, error) {
	d, err := a.Find(transform.Topic{ID: metadata.TopicID(m.TopicID), Name: m.Topic}, m.Number)
	if err != nil {
		return nil, err
	}
	if !d.At.Here() {
		return nil, d.At.Elsewhere()
	}
	d.Through = m.Pipeline
	done, err := d.AppendHere(ctx, partition.Append{Data: batches, Positions: m.Positions, Fence: m.Fence})
	return (*peerapi.Appended)(&done), err
}

func (a *Server) position(ctx context.Context, m *peerapi.Position, _ []byte) (*peerapi.PositionIs, error) {
	p, err := a.led(m.Partition)
	if err != nil {
		return nil, err
	}
	position, known, err := p.Position(ctx, m.Origin)
	return &peerapi.PositionIs{Position: position, Known: known}, err
}

func (a *Server) claim(ctx context.Context, m *peerapi.Claim, _ []byte) (*peerapi.PositionIs, error) {
	p, err := a.led(m.Partition)
	if err != nil {
		return nil, err
	}
	position, known, err := p.Claim(ctx, m.Fence, m.Origin)
	return &peerapi.PositionIs{Position: position, Known: known}, err
}

func (a *Server) sync(ctx context.Context, m *peerapi.Sync, _ []byte) (*peerapi.Done, error) {
	p, err := a.led(m.Partition)
	if err != nil {
		return nil, err
	}
	return &peerapi.Done{}, p.Sync(ctx)
}

func (a *Server) checkKey(_ context.Context, m *peerapi.CheckKey, _ []byte) (*peerapi.Done, error) {
	return a.Writer.CheckRelayedKey(m)
}

func (a *Server) derivation(ctx context.Context, m *peerapi.Derivation, _ []byte) (*peerapi.Derived, error) {
	if m.Begun {
		if d := a.Image().DerivationByID(m.ID); d != nil {
			if err := a.Fresh.Load(ctx, reconcile.Subject{Place: abi.PlaceDerivation, Name: d.Name}); err != nil {
				return nil, err
			}
		}
		if err := a.Derivations.AwaitBegun(ctx, m.ID); err != nil {
			return nil, err
		}
	}
	answer := new(peerapi.Derived)
	progress, err := a.Derivations.Progress(m.ID)
	for _, p := range progress {
		if p.Led {
			answer.Partitions = append(answer.Partitions, peerapi.DerivedPartition{
				Partition: p.Partition, NextOffset: p.NextOffset, Lag: p.Lag, Err: p.Err, First: p.First, Last: p.Last,
			})
		}
	}
	p := a.Derivations.Pipeline(m.ID) // last: what failed before the offsets above is in it
	answer.Failures, answer.Stats = shape.Failures(p.Failures()), shape.Stats(p.Stats())
	return answer, err
}

func (a *Server) derivationInstances(ctx context.Context, m *peerapi.Derivation, _ []byte) (*peerapi.DerivedInstances, error) {
	answer, err := a.derivation(ctx, m, nil)
	if err != nil {
		return nil, err
	}
	return &peerapi.DerivedInstances{Derived: *answer}, nil
}

func (a *Server) reportClocks(_ context.Context, m *peerapi.Report, _ []byte) (*peerapi.ReportedClocks, error) {
	var answer peerapi.ReportedClocks
	answer.Partitions = a.Derivations.Reports(m.ID)
	return &answer, nil
}

func (a *Server) reportTimers(_ context.Context, m *peerapi.Report, _ []byte) (*peerapi.ReportedTimers, error) {
	return &peerapi.ReportedTimers{Reported: peerapi.Reported{Partitions: a.Derivations.Reports(m.ID)}}, nil
}

func (a *Server) report(_ context.Context, m *peerapi.Report, _ []byte) (*peerapi.Reported, error) {
	return &peerapi.Reported{Partitions: a.Derivations.Reports(m.ID)}, nil
}

func (a *Server) measure(context.Context, *peerapi.Measure, []byte) (*peerapi.Measured, error) {
	answer := new(peerapi.Measured)
	for t := range a.Catalog.States {
		for i := range t.Places {
			if at := &t.Places[i]; at.Here() && at.Replica != nil {
				records, bytes := at.Size()
				answer.Partitions = append(answer.Partitions, peerapi.MeasuredPartition{
					TopicID: uint64(t.ID), Number: int32(i), Records: records, Bytes: bytes, Tier: catalog.DescribeTier(at.Replica),
				})
			}
		}
	}
	return answer, nil
}

func (a *Server) measureTiers(ctx context.Context, m *peerapi.Measure, _ []byte) (*peerapi.MeasuredTiers, error) {
	answer, err := a.measure(ctx, m, nil)
	if err != nil {
		return nil, err
	}
	return &peerapi.MeasuredTiers{Measured: *answer}, nil
}

func (a *Server) plan(_ context.Context, m *peerapi.Plan, _ []byte) (*peerapi.PlanIs, error) {
	p, err := a.led(m.Partition)
	if err != nil {
		return nil, err
	}
	plan, err := p.Plan(m.ProducerID)
	return &peerapi.PlanIs{Plan: plan}, err
}

func (a *Server) describe(_ context.Context, m *peerapi.Describe, _ []byte) (*peerapi.Described, error) {
	t, _, err := a.Source(m.Topic)
	if err != nil {
		return nil, err
	}
	answer := new(peerapi.Described)
	for i := range t.Places {
		if at := &t.Places[i]; at.Here() {
			answer.States = append(answer.States, at.Describe(int32(i), a.ID))
		}
	}
	return answer, nil
}

func (a *Server) describeTiers(ctx context.Context, m *peerapi.Describe, _ []byte) (*peerapi.DescribedTiers, error) {
	answer, err := a.describe(ctx, m, nil)
	if err != nil {
		return nil, err
	}
	return &peerapi.DescribedTiers{Described: *answer}, nil
}

func (a *Server) deleteRecords(ctx context.Context, m *peerapi.DeleteRecords, _ []byte) (*peerapi.Offset, error) {
	p, err := a.led(m.Partition)
	if err != nil {
		return nil, err
	}
	start, err := p.DeleteRecords(ctx, m.Before)
	return &peerapi.Offset{Offset: start}, err
}

// ledSource is the place of a partition that this broker leads, of anything that can be read.
func (a *Server) ledSource(topic string, number int32) (*catalog.Place, error) {
	t, _, err := a.Source(topic)
	if err != nil {
		return nil, err
	}
	at, err := t.Place(number)
	if err == nil && !at.Here() {
		return nil, at.Elsewhere()
	}
	return at, err
}

func (a *Server) resolve(ctx context.Context, m *peerapi.Resolve, _ []byte) (*peerapi.Offset, error) {
	at, err := a.ledSource(m.Topic, m.Number)
	if err != nil {
		return nil, err
	}
	offset, err := fetch.ResolveHere(ctx, at, fetch.OffsetSpec{At: fetch.OffsetAt(m.At), Time: time.UnixMilli(m.TimeMs)})
	return &peerapi.Offset{Offset: offset}, err
}

func (a *Server) produce(ctx context.Context, m *peerapi.Produce, body []byte) (*peerapi.Produced, error) {
	return a.write(ctx, nil, m, body)
}

// write writes a client's batches, in a transaction unless that is nil. An error means that nothing was tried.
func (a *Server) write(ctx context.Context, in *record.Transaction, m *peerapi.Produce, body []byte) (*peerapi.Produced, error) {
	if err := a.Fresh.AwaitCurrent(ctx); err != nil {
		return nil, err
	}
	if _, err := a.led(m.Partition); err != nil {
		return nil, err
	}
	return a.Writer.WriteRelayed(ctx, in, m, body)
}

// coordinate carries out what another broker asks of a coordinator.
func (a *Server) coordinate(ctx context.Context, m *peerapi.Coordinate, _ []byte) (*peerapi.Coordinated, error) {
	internal := a.Internal[m.Topic]
	if internal == nil {
		return nil, errcode.New(errcode.UnsupportedVersion, "this version of the broker has no coordinator for topic %q", m.Topic)
	}
	at, err := a.ledSource(m.Topic, m.Number) // a client could not write to it
	if err != nil {
		return nil, err
	}
	p, err := at.ToWrite()
	if err != nil {
		return nil, err
	}
	answer, err := internal.Answer(ctx, p, m.Request)
	return &peerapi.Coordinated{Answer: answer}, err
}

func (a *Server) validate(ctx context.Context, m *peerapi.Validate, _ []byte) (*peerapi.Validated, error) {
	t, _, err := a.Source(m.Topic)
	if err != nil {
		return nil, err
	}
	valid, err := fetch.ValidateHere(ctx, t, m)
	return &valid, err
}

func (a *Server) produceIn(ctx context.Context, m *peerapi.ProduceIn, body []byte) (*peerapi.Produced, error) {
	return a.write(ctx, &m.Transaction, &m.Produce, body)
}
