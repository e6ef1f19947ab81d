package transform

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/cespare/xxhash/v2"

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
	// ByKey sends every derived record that has a key to the partition of that key.
	ByKey bool
	// Held says that only ticks advance the stream time of a derivation, because other derivations write to its source.
	Held bool
	// Named keeps enough of each topic to repeat an attempt after the topic's deletion; see Planned.Repeats. It must be
	// set before topics are added.
	Named   bool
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
// version is as given. Topics are taken over with the version, unless one of them was deleted.
func (p Plan) For(b record.Batch, version uint64) Plan {
	next := Plan{Version: version, Named: p.Named, Routing: p.Routing.next(b)}
	if next.Routing == p.Routing && version == p.Version && !slices.ContainsFunc(p.topics, planTopic.isDeleted) {
		next.topics = p.topics
	}
	return next
}

// abandonedEpoch is the Routing.Epoch of an abandoned plan. It precedes every epoch, so any release starts a new run.
const abandonedEpoch = -1

// Abandon returns a plan that ends the run of p after a batch has failed with only a part of it routed. Destinations then
// treat the batch's sequences as new, because a client may reuse them for other records. digest identifies the records.
func (p Plan) Abandon(b record.Batch, digest uint64) Plan {
	p.Routing = Routing{Run: digest | 1, Epoch: abandonedEpoch, Since: b.BaseSequence()}
	return p
}

// Abandoned reports whether Abandon made the plan.
func (p Plan) Abandoned() bool { return p.Routing.Epoch == abandonedEpoch }

// Interrupted reports whether the plan notes the topics that had records of a partly written range when another of its
// topics was deleted.
func (p Plan) Interrupted() bool {
	return slices.ContainsFunc(p.topics, func(t planTopic) bool { return t.status == topicBegun })
}

// Anew is the plan without its topics.
func (p Plan) Anew() Plan {
	p.topics = nil
	return p
}

// Full reports whether the plan takes no more topics.
func (p Plan) Full() bool { return len(p.topics) >= maxPlanTopics }

// Len is the number of the plan's topics.
func (p Plan) Len() int { return len(p.topics) }

// planTopic is the state of a topic that a plan has fixed.
type planTopic struct {
	id         metadata.TopicID
	partitions int32

	// Only in a named plan:
	name            uint64 // hash
	maxMessageBytes int32
	status          topicStatus
}

// topicStatus is stored. It differs from zero only while a partly written range of records is finished without a
// deleted topic.
type topicStatus uint8

const (
	topicDeleted topicStatus = 1 // on_error applies to its records
	topicBegun   topicStatus = 2 // it had records of the range when the deletion was noticed
)

func (t planTopic) isDeleted() bool { return t.status == topicDeleted }

// entry returns what the plan keeps of a topic.
func (p Plan) entry(t Topic) planTopic {
	e := planTopic{id: t.ID, partitions: t.Partitions}
	if p.Named {
		e.name, e.maxMessageBytes = xxhash.Sum64String(t.Name), int32(t.MaxMessageBytes)
	}
	return e
}

// named returns the index of the topic that had a name when it entered the plan, or -1.
func (p Plan) named(name string) int {
	if !p.Named {
		return -1
	}
	hash := xxhash.Sum64String(name)
	return slices.IndexFunc(p.topics, func(t planTopic) bool { return t.name == hash })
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
	p.topics = with(p.topics, p.entry(t))
	return p
}

// planVersion is the first byte of an encoded plan. Then follow, as unsigned varints: the pipeline's version,
// the partitions of the source, the run, its epoch and first sequence, and of each topic, sorted by id, what its
// id is above the one before, and its partitions.
const planVersion = 1

// planVersionRekey has the same layout and sets Rekey.
const planVersionRekey = 2

// planHeld is added to either version and sets Held.
const planHeld = 0x40

// planNamed is added likewise and sets Named. Each topic is then followed by its max.message.bytes and its status as
// varints, and by the hash of its name in 8 bytes.
const planNamed = 0x20

// planByKey is added likewise and sets ByKey.
const planByKey = 0x10

// maxNamedBytes leaves room for a derivation's account. A larger plan, which takes thousands of topics, is stored
// without names.
const maxNamedBytes = 40 << 10

// Encode is the plan's bytes; none for one without topics, by which nothing was sent anywhere.
func (p Plan) Encode() string {
	if len(p.topics) == 0 {
		return ""
	}
	b := binary.AppendUvarint([]byte{planVersion}, p.Version)
	if p.Rekey {
		b[0] = planVersionRekey
	}
	if p.ByKey {
		b[0] |= planByKey
	}
	if p.Held {
		b[0] |= planHeld
	}
	if p.Named {
		b[0] |= planNamed
	}
	b = binary.AppendUvarint(b, uint64(p.Sources))
	b = binary.AppendUvarint(b, p.Routing.Run)
	b = binary.AppendUvarint(b, uint64(uint16(p.Routing.Epoch)))
	b = binary.AppendUvarint(b, uint64(uint32(p.Routing.Since)))
	var before metadata.TopicID
	for _, t := range p.topics {
		b = binary.AppendUvarint(b, uint64(t.id-before))
		b = binary.AppendUvarint(b, uint64(t.partitions))
		if p.Named {
			b = binary.AppendUvarint(b, uint64(t.maxMessageBytes))
			b = binary.BigEndian.AppendUint64(append(b, byte(t.status)), t.name)
		}
		before = t.id
	}
	if p.Named && len(b) > maxNamedBytes {
		p.Named = false
		return p.Encode()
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
		if p.Named {
			t.maxMessageBytes, t.status, t.name = int32(r.number(math.MaxInt32)), topicStatus(r.number(uint64(topicBegun))), r.hash()
		}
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
	version := encoded[0] &^ (planHeld | planNamed | planByKey)
	if version != planVersion && version != planVersionRekey {
		return p, rest, fmt.Errorf("%w: version %d, this broker supports %d", ErrPlan, encoded[0], planVersionRekey)
	}
	r := planReader{b: encoded[1:]}
	p = Plan{Version: r.number(math.MaxUint64), Sources: int32(r.number(math.MaxInt32))}
	p.Rekey, p.Held, p.Named = version == planVersionRekey, encoded[0]&planHeld != 0, encoded[0]&planNamed != 0
	p.ByKey = encoded[0]&planByKey != 0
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

func (r *planReader) hash() uint64 {
	if len(r.b) < 8 {
		r.bad = true
		return 0
	}
	v := binary.BigEndian.Uint64([]byte(r.b[:8]))
	r.b = r.b[8:]
	return v
}
