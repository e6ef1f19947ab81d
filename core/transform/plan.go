package transform

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// ErrPlan is returned for a plan that this version cannot read.
var ErrPlan = errors.New("malformed plan")

// maxPlanTopics bounds the topics of a plan, and so those that the records of one batch are sent to.
const maxPlanTopics = 3000

// MaxPlanBytes is never less than what a plan takes when it is encoded.
const MaxPlanBytes = 48 << 10

// Plan is what decides where the records go that leave a pipeline for other topics. An attempt that repeats
// another one must go by its plan: a pipeline of another version, or a topic that has grown, would send a
// record to a partition where the first attempt has not written it, and take it for written. The zero value is
// no plan. A plan never changes.
type Plan struct {
	Version uint64 // of the pipeline
	Sources int32  // partitions of the topic that the records come from; 0 where nothing depends on it
	// Rekey sends a derived record whose key has changed to the partition of its new key.
	Rekey bool
	// Held says that only ticks advance the stream time of a derivation, because other derivations write to its source.
	Held    bool
	Routing Routing
	topics  []planTopic
}

// Routing names the run of an idempotent producer's batches in which a plan is used: destinations remember
// positions under it. Another run begins with another epoch, when its partition had forgotten the producer, and
// before sequences come round so far that they could be taken for earlier ones. The zero value is none.
type Routing struct {
	Run   uint64 // never used again
	Epoch int16  // the producer's
	Since int32  // the run's first sequence
}

// maxRun is how many sequences a run has at most: they are compared modulo 2^31.
const maxRun = 1 << 28

// next is the run that a batch belongs to, if the one before it is r.
func (r Routing) next(b record.Batch) Routing {
	if ahead := uint32(b.LastSequence()-r.Since) & math.MaxInt32; r.Run != 0 && r.Epoch == b.ProducerEpoch() && ahead < maxRun {
		return r
	}
	return Routing{Run: rand.Uint64() | 1, Epoch: b.ProducerEpoch(), Since: b.BaseSequence()}
}

// For is the plan that a batch of an idempotent producer begins with, if p is the producer's and the pipeline's
// version is as given. Topics are taken over with the version.
func (p Plan) For(b record.Batch, version uint64) Plan {
	next := Plan{Version: version, Routing: p.Routing.next(b)}
	if next.Routing == p.Routing && version == p.Version {
		next.topics = p.topics
	}
	return next
}

// Anew is the plan without its topics.
func (p Plan) Anew() Plan {
	p.topics = nil
	return p
}

// Full reports whether the plan takes no more topics.
func (p Plan) Full() bool { return len(p.topics) >= maxPlanTopics }

// planTopic is the state of a topic that a plan has fixed.
type planTopic struct {
	id         metadata.TopicID
	partitions int32
}

// search finds a topic in a list that is sorted by id.
func search(topics []planTopic, id metadata.TopicID) (at int, found bool) {
	return slices.BinarySearchFunc(topics, id, func(t planTopic, id metadata.TopicID) int { return cmp.Compare(t.id, id) })
}

// with is a list with a topic that it lacks.
func with(topics []planTopic, t planTopic) []planTopic {
	at, found := search(topics, t.id)
	if found {
		return topics
	}
	return slices.Insert(slices.Clip(topics), at, t)
}

// Partitions is how many partitions the plan gives a topic; false when the topic is not in it.
func (p Plan) Partitions(id metadata.TopicID) (int32, bool) {
	at, found := search(p.topics, id)
	if !found {
		return 0, false
	}
	return p.topics[at].partitions, true
}

// With is the plan with a topic as it is now, unless it has it.
func (p Plan) With(t Topic) Plan {
	p.topics = with(p.topics, planTopic{t.ID, t.Partitions})
	return p
}

// planVersion is the first byte of an encoded plan. Then follow, as unsigned varints: the pipeline's version,
// the partitions of the source, the run, its epoch and first sequence, and of each topic, sorted by id, what its
// id is above the one before, and its partitions.
const planVersion = 1

// planVersionRekey has the same layout and sets Rekey. It needs the agreed version RekeyVersion.
const planVersionRekey = 2

// planHeld is added to either version and sets Held. It needs the agreed version metadata.WatermarkVersion.
const planHeld = 0x40

// RekeyVersion is the agreed version that Plan.Rekey needs.
const RekeyVersion = 7

// Encode is the plan's bytes; none for one without topics, by which nothing was sent anywhere.
func (p Plan) Encode() string {
	if len(p.topics) == 0 {
		return ""
	}
	b := binary.AppendUvarint([]byte{planVersion}, p.Version)
	if p.Rekey {
		b[0] = planVersionRekey
	}
	if p.Held {
		b[0] |= planHeld
	}
	b = binary.AppendUvarint(b, uint64(p.Sources))
	b = binary.AppendUvarint(b, p.Routing.Run)
	b = binary.AppendUvarint(b, uint64(uint16(p.Routing.Epoch)))
	b = binary.AppendUvarint(b, uint64(uint32(p.Routing.Since)))
	var before metadata.TopicID
	for _, t := range p.topics {
		b = binary.AppendUvarint(b, uint64(t.id-before))
		b = binary.AppendUvarint(b, uint64(t.partitions))
		before = t.id
	}
	return string(b)
}

// DecodePlan reads what Encode wrote. The error wraps ErrPlan.
func DecodePlan(encoded string) (Plan, error) {
	p, r, err := decodePlanHead(encoded)
	if encoded == "" || err != nil {
		return p, err
	}
	var id metadata.TopicID
	for len(r.b) > 0 && !r.bad {
		above := r.number(math.MaxUint64 - uint64(id))
		t := planTopic{id: id + metadata.TopicID(above), partitions: int32(r.number(math.MaxInt32))}
		r.bad = r.bad || above == 0 || t.partitions == 0
		p.topics, id = append(p.topics, t), t.id
	}
	if r.bad || len(p.topics) == 0 || len(p.topics) > maxPlanTopics || p.Encode() != encoded {
		return Plan{}, fmt.Errorf("%w: %d bytes, %d topics", ErrPlan, len(encoded), len(p.topics))
	}
	return p, nil
}

// DecodeRouting reads the routing of an encoded plan, without its topics.
func DecodeRouting(encoded string) (Routing, error) {
	p, _, err := decodePlanHead(encoded)
	return p.Routing, err
}

// decodePlanHead reads what stands before the topics, which rest has.
func decodePlanHead(encoded string) (p Plan, rest planReader, err error) {
	if encoded == "" {
		return p, rest, nil
	}
	version := encoded[0] &^ planHeld
	if version != planVersion && version != planVersionRekey {
		return p, rest, fmt.Errorf("%w: version %d, this broker supports %d", ErrPlan, encoded[0], planVersionRekey)
	}
	r := planReader{b: encoded[1:]}
	p = Plan{Version: r.number(math.MaxUint64), Sources: int32(r.number(math.MaxInt32))}
	p.Rekey, p.Held = version == planVersionRekey, version != encoded[0]
	p.Routing = Routing{
		Run: r.number(math.MaxUint64), Epoch: int16(uint16(r.number(math.MaxUint16))), Since: int32(uint32(r.number(math.MaxUint32))),
	}
	if r.bad {
		return Plan{}, r, fmt.Errorf("%w: cut after %d bytes", ErrPlan, len(encoded))
	}
	return p, r, nil
}

// planReader reads varints and remembers the first that is not one or is too large.
type planReader struct {
	b   string
	bad bool
}

func (r *planReader) number(most uint64) uint64 {
	v, n := binary.Uvarint([]byte(r.b[:min(len(r.b), binary.MaxVarintLen64)]))
	if n <= 0 || v > most {
		r.bad = true
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Planned finds the topics of one attempt as its plan has them. Unless it is closed, it takes other topics into
// the plan, as they are at their first look-up. The pipeline's dead-letter topics are used with the first other one:
// a record whose topic is deleted before the attempt is repeated needs them then. Not for concurrent use.
type Planned struct {
	topics Topics
	dead   []string // dead-letter topics
	plan   Plan
	closed bool
	found  map[string]*foundTopic
	used   []planTopic
	stale  bool
}

// foundTopic is a topic that an attempt has looked up; it is used when records are sent to it.
type foundTopic struct {
	Topic
	used bool
}

// NewPlanned begins an attempt through a pipeline. A closed one repeats an attempt of which something may be written:
// what it would send to topics that are not in the plan finds no topic, as they did not exist then.
func NewPlanned(topics Topics, through *Pipeline, plan Plan, closed bool) *Planned {
	return &Planned{topics: topics, dead: through.deadLetterTopics(), plan: plan, closed: closed, found: map[string]*foundTopic{}}
}

// look finds a topic without using it.
func (p *Planned) look(name string) (*foundTopic, error) {
	if f := p.found[name]; f != nil {
		return f, nil
	}
	t, err := p.topics.Topic(name)
	if err != nil {
		return nil, err
	}
	partitions, ok := p.plan.Partitions(t.ID)
	switch {
	case ok:
		p.stale = p.stale || t.Partitions != partitions
		t.Partitions = partitions
	case p.closed:
		return nil, errcode.New(errcode.UnknownTopicOrPartition,
			"topic %q did not exist when the records were first sent on their way; they are sent the same way again", name)
	}
	f := &foundTopic{Topic: t}
	p.found[name] = f
	return f, nil
}

// Fits reports whether a topic that was found can be used.
func (p *Planned) Fits(name string) bool {
	f := p.found[name]
	return f == nil || f.used || len(p.used) < maxPlanTopics
}

// Topic implements Topics. The error is also INVALID_REQUEST, for a topic that does not fit into the plan.
func (p *Planned) Topic(name string) (Topic, error) {
	if len(p.used) == 0 {
		for _, dead := range p.dead {
			_, _ = p.use(dead) // nothing can be sent to one that is deleted, or was not there
		}
	}
	return p.use(name)
}

func (p *Planned) use(name string) (Topic, error) {
	f, err := p.look(name)
	if err != nil {
		return Topic{}, err
	}
	if !p.Fits(name) {
		return Topic{}, errcode.New(errcode.InvalidRequest,
			"the records of one batch can be sent to %d topics, %q is one more; send smaller batches", maxPlanTopics, name)
	}
	if !f.used {
		f.used = true
		p.used = with(p.used, planTopic{f.ID, f.Partitions})
	}
	return f.Topic, nil
}

// lookUp is Topic for those who only ask: it takes no room in the plan.
func (p *Planned) lookUp(name string) (Topic, error) {
	f, err := p.look(name)
	if err != nil {
		return Topic{}, err
	}
	return f.Topic, nil
}

// IsFallback reports whether a topic is a dead-letter topic or the topic own.
func (p *Planned) IsFallback(name, own string) bool {
	return name == own || slices.Contains(p.dead, name)
}

// SortRoutesFirst marks the fallback outputs and moves them to the end. The writer must observe a Barrier.
func (p *Planned) SortRoutesFirst(outputs []Output, own string) {
	for i := range outputs {
		outputs[i].Fallback = p.IsFallback(outputs[i].Topic.Name, own)
	}
	rank := func(o Output) int {
		if o.Fallback {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(outputs, func(a, b Output) int { return rank(a) - rank(b) })
}

// Stale reports whether a topic that the attempt used has other partitions now than in its plan.
func (p *Planned) Stale() bool { return p.stale }

// Plan is the plan that the attempt went by: the one that it began with, and the topics that it took into it. When
// these are too many together, it has only the topics that the attempt used.
func (p *Planned) Plan() Plan {
	plan := p.plan
	for _, t := range p.used {
		plan.topics = with(plan.topics, t)
	}
	if len(plan.topics) > maxPlanTopics {
		plan.topics = p.used
	}
	return plan
}
