package transform

import (
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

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

	complete bool               // see Repeats
	holders  []metadata.TopicID // likewise
}

// foundTopic is a topic that an attempt has looked up; it is used when records are sent to it.
type foundTopic struct {
	Topic
	used    bool
	deleted bool // after an earlier attempt had stored the records
}

// NewPlanned begins an attempt through a pipeline. A closed one repeats an attempt of which something may be written:
// what it would send to topics that are not in the plan finds no topic, as they did not exist then.
func NewPlanned(topics Topics, through *Pipeline, plan Plan, closed bool) *Planned {
	return &Planned{topics: topics, dead: through.deadLetterTopics(), plan: plan, closed: closed, found: map[string]*foundTopic{}}
}

// Repeats tells a closed attempt what earlier attempts have written of its records: holders are the topics that have
// some, and complete says that all routes were written. That decides what a named plan does about a deleted topic:
//
//   - After complete routes, the attempt runs as if the topic still existed. Its outputs are marked Deleted.
//   - Otherwise on_error applies. The fallback outputs have none of the records yet, but the holders would omit a record
//     that a later stage now routes to them, so Outputs.Check refuses that route. Plan records this decision, and must
//     be saved before anything is written.
func (p *Planned) Repeats(holders []metadata.TopicID, complete bool) {
	p.holders, p.complete = holders, complete
}

// look finds a topic without using it.
func (p *Planned) look(name string) (*foundTopic, error) {
	if f := p.found[name]; f != nil {
		return f, nil
	}
	t, err := p.topics.Topic(name)
	at, planned := search(p.plan.topics, t.ID)
	if planned = planned && err == nil && !p.plan.topics[at].isDeleted(); !planned {
		if f := p.lookDeleted(name); f != nil {
			p.found[name] = f
			return f, nil
		}
	}
	switch {
	case err != nil:
		return nil, err
	case planned:
		was, now := p.plan.topics[at], p.plan.entry(t)
		p.stale = p.stale || now.partitions != was.partitions || now.maxMessageBytes != was.maxMessageBytes
		t.Partitions = was.partitions
	case p.closed:
		return nil, errcode.New(errcode.UnknownTopicOrPartition,
			"topic %q did not exist when the records were first sent on their way; they are sent the same way again", name)
	}
	f := &foundTopic{Topic: t}
	p.found[name] = f
	return f, nil
}

// lookDeleted handles a name that no existing topic of the plan has. It returns the plan's deleted topic of that name if
// that has stored the records, and otherwise nil.
func (p *Planned) lookDeleted(name string) *foundTopic {
	at := p.plan.named(name)
	if at < 0 {
		return nil
	}
	switch t := p.plan.topics[at]; {
	case !p.closed: // a repetition of this attempt must not find it either
		p.plan.topics = slices.Delete(slices.Clone(p.plan.topics), at, at+1)
	case t.isDeleted() || slices.Contains(p.dead, name):
	case p.complete:
		return &foundTopic{deleted: true, Topic: Topic{
			ID: t.id, Name: name, Partitions: t.partitions, MaxMessageBytes: int(t.maxMessageBytes), Turn: new(atomic.Uint32),
		}}
	default:
		topics := slices.Clone(p.plan.topics)
		for i := range topics {
			if !topics[i].isDeleted() && slices.Contains(p.holders, topics[i].id) {
				topics[i].status = topicBegun
			}
		}
		topics[at].status, p.plan.topics = topicDeleted, topics
	}
	return nil
}

// hasStatus reports whether the plan's topic of a name has a status.
func (p *Planned) hasStatus(name string, status topicStatus) bool {
	at := p.plan.named(name)
	return at >= 0 && p.plan.topics[at].status == status
}

// Begun reports whether a topic had records of a partly written range when the deletion of another topic was noticed.
func (p *Planned) Begun(name string) bool { return p.hasStatus(name, topicBegun) }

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
		p.used = with(p.used, p.plan.entry(f.Topic))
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

// SortRoutesFirst sets Fallback and Deleted, and moves the fallback outputs to the end. The writer must observe a
// barrier.Barrier.
func (p *Planned) SortRoutesFirst(outputs []Output, own string) {
	for i := range outputs {
		name := outputs[i].Topic.Name
		outputs[i].Fallback, outputs[i].Deleted = p.IsFallback(name, own), p.found[name] != nil && p.found[name].deleted
	}
	rank := func(o Output) int {
		if o.Fallback {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(outputs, func(a, b Output) int { return rank(a) - rank(b) })
}

// Stale reports whether a topic that the attempt used has other partitions or limits now than in its plan.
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
