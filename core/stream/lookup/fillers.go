package lookup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/linkquery"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// A filler that has not caught up is asked again after a delay that doubles between these bounds.
	firstPoll, longestPoll = 500 * time.Microsecond, 100 * time.Millisecond
	// linkSpacing bounds the rate of requests to the source of a link.
	linkSpacing = 10 * time.Millisecond
)

// Fillers reports the progress of the derivations and links that fill tables.
type Fillers interface {
	// Positions returns, by source partition, the offset before which the outputs have the results of all records. It omits
	// partitions whose leader does not answer.
	Positions(ctx context.Context, d *metadata.Derivation) map[int32]int64
	// SourceEnds returns the high watermarks of the originals of linked topics, by topic and partition, or the filler that
	// their cluster still waits for.
	SourceEnds(ctx context.Context, link uint64, topics []*metadata.Topic, q linkquery.Question) (map[string][]int64, *linkquery.Filler, error)
	// SourceDepends reports whether the original of a linked topic is known to depend on the waiter's reader.
	SourceDepends(ctx context.Context, t *metadata.Topic, w linkquery.Waiter) bool
}

// holder is the filler that a pass waits for.
type holder struct {
	name       string // such as `derivation "unwrap"`
	state      string
	stuck      bool   // only a user can end the wait
	derivation string // its name, if it is one
	guess      bool   // it is not known to fill the table
}

func (h holder) describe(table string) string {
	if h.guess {
		return fmt.Sprintf("waiting for %s (%s), which may fill table %q; list the routes of the stages that run your own modules", h.name, h.state, table)
	}
	return fmt.Sprintf("waiting for %s (%s), which fills table %q", h.name, h.state, table)
}

// fillerPass waits until every record that was acknowledged upstream of a table before the pass began has reached the
// table's topic. It visits the fillers from the origins down, and takes the end of a filler's source only after the
// fillers of that source have caught up.
type fillerPass struct {
	*Manager
	plan    func() *fillerPlan        // the current one
	open    bool                      // it also waits for open transactions
	hold    func(holder) bool         // publishes a holder; false abandons the pass
	written map[metadata.TopicID]bool // the origins that have had a record
	reader  flow.Node
	remote  *remoteWaiter // nil unless the reader is in another cluster
}

// run returns false if the pass was abandoned. It begins again if the fillers change meanwhile, because a record may then take a
// way that it has not visited.
func (p fillerPass) run(ctx context.Context) bool {
	for plan := p.plan(); p.visitAll(ctx); {
		visited := plan
		if plan = p.plan(); plan.sameFillers(visited) {
			return true
		}
	}
	return false
}

// visitAll visits the possible fillers, and then the known ones.
func (p fillerPass) visitAll(ctx context.Context) bool {
	unwritten := func() bool { return p.hasUnwrittenOrigin(ctx) }
	if p.plan().named != nil || unwritten() {
		wider := p
		wider.plan = func() *fillerPlan {
			plan := p.plan()
			if plan.widened != nil && unwritten() {
				return plan.widened
			}
			return cmp.Or(plan.named, &fillerPlan{})
		}
		wider.hold = func(h holder) bool {
			h.guess = h.derivation != "" && !slices.Contains(p.plan().derivations, h.derivation)
			return p.hold(h)
		}
		if !wider.visit(ctx) {
			return false
		}
	}
	return p.visit(ctx)
}

// hasUnwrittenOrigin is also true if it cannot tell.
func (p fillerPass) hasUnwrittenOrigin(ctx context.Context) bool {
	plan := p.plan()
	for _, name := range plan.origins {
		t := plan.image.Topic(name)
		if p.written[t.ID] {
			continue
		}
		// If a derivation wrote the first record, current metadata has its route.
		if ends, err := p.ends(ctx, t, true); err != nil || slices.Max(ends) == 0 || p.Refresh(ctx) != nil {
			return true
		}
		p.written[t.ID] = true
	}
	return false
}

func (p fillerPass) visit(ctx context.Context) bool {
	plan, links := p.plan(), map[uint64]bool{}
	for _, t := range plan.copied {
		if t.Link == nil {
			if !p.poll(ctx, func() (holder, bool) { return p.restored(t.ID) }) {
				return false
			}
		} else if !links[t.Link.ID] {
			if links[t.Link.ID] = true; !p.awaitLink(ctx, t.Link) {
				return false
			}
		}
	}
	for _, name := range plan.derivations {
		if !p.awaitDerivation(ctx, name) {
			return false
		}
	}
	return true
}

// poll repeats check until it succeeds. It returns false if the pass was abandoned.
func (p fillerPass) poll(ctx context.Context, check func() (holder, bool)) bool {
	for delays := backoff.New(firstPoll, longestPoll); ; {
		h, done := check()
		if done {
			return true
		}
		if !p.hold(h) || !delays.Wait(ctx.Done()) {
			return false
		}
	}
}

func (p fillerPass) restored(id metadata.TopicID) (holder, bool) {
	plan := p.plan()
	at := slices.IndexFunc(plan.copied, func(t *metadata.Topic) bool { return t.ID == id })
	if at < 0 {
		return holder{}, true
	}
	return holder{name: "a restore", state: copyState(plan.image, plan.copied[at])}, false
}

// awaitLink ends early for the topics that are promoted or deleted meanwhile.
func (p fillerPass) awaitLink(ctx context.Context, link *metadata.TopicLink) bool {
	var ends map[string][]int64
	name, began := fmt.Sprintf("link %q", link.Name), time.Now()
	waiter := linkquery.Waiter{Cluster: p.Image().ClusterID(), Reader: p.reader}
	if p.remote != nil {
		waiter = p.remote.Waiter
	}
	unanswered := holder{name: name, state: "its source does not answer"}
	last := unanswered
	return p.poll(ctx, func() (holder, bool) {
		plan := p.plan()
		topics := slices.DeleteFunc(slices.Clone(plan.copied), func(t *metadata.Topic) bool { return t.Link == nil || t.Link.ID != link.ID })
		if len(topics) == 0 {
			return holder{}, true
		}
		if ends != nil && !slices.ContainsFunc(topics, func(t *metadata.Topic) bool { return !p.hasCopied(ctx, t, ends[t.Name]) }) {
			return holder{}, true
		}
		for _, t := range topics {
			if state := copyState(plan.image, t); state != "" {
				return holder{name: name, state: state, stuck: true}, false
			}
		}
		if ends != nil {
			return holder{name: name, state: "behind"}, false
		}
		p.hold(last)
		var filler *linkquery.Filler
		var err error
		// The age is rounded down, and the way to the source takes time, so the source covers no less than was asked.
		q := linkquery.Question{Fill: &waiter, AgeMS: time.Since(began).Milliseconds()}
		switch ends, filler, err = p.Fillers.SourceEnds(ctx, link.ID, topics, q); {
		case err != nil:
			ends, last = nil, unanswered
			pause(ctx, longestPoll)
			return last, false
		case filler != nil:
			last = holder{name: name, state: "a filler in its source is behind", stuck: filler.Stuck}
			if filler.Stuck {
				last.state = "a filler in its source is paused"
			}
			return last, false
		}
		return holder{name: name, state: "behind"}, false
	})
}

// hasCopied reports whether a linked topic has reached the ends of its original, which can have more partitions.
func (p fillerPass) hasCopied(ctx context.Context, t *metadata.Topic, original []int64) bool {
	local, err := p.ends(ctx, t, true)
	return err == nil && reaches(local, original)
}

// awaitDerivation ends early if the derivation is deleted, no longer fills the table, or waits for the reader through links.
func (p fillerPass) awaitDerivation(ctx context.Context, name string) bool {
	var step int
	var source metadata.TopicID // of ends
	var ends []int64
	since := time.Now()
	return p.poll(ctx, func() (holder, bool) {
		plan := p.plan()
		if !slices.Contains(plan.derivations, name) || p.remote.isAwaitedBy(ctx, p.Manager, name, &since) {
			return holder{}, true
		}
		d := plan.image.Derivation(name)
		h := holder{name: fmt.Sprintf("derivation %q", name), derivation: name, state: "behind"}
		for steps := d.Steps(); step < len(steps); step, ends = step+1, nil {
			topic := plan.image.Topic(steps[step].Topic)
			if ends != nil && topic.ID != source { // the derivation was created again, or replayed
				step, ends = 0, nil
				return h, false
			}
			if ends == nil {
				p.hold(holder{name: h.name, state: "its source does not answer"})
				var err error
				if ends, err = p.ends(ctx, topic, p.open); err != nil {
					return holder{name: h.name, state: "its source does not answer"}, false
				}
				source = topic.ID
			}
			if !p.hasDerived(ctx, steps[step], ends) {
				if d.Paused {
					h.state, h.stuck = "paused", true
				}
				return h, false
			}
		}
		return holder{}, true
	})
}

func (p fillerPass) hasDerived(ctx context.Context, d *metadata.Derivation, ends []int64) bool {
	positions := p.Fillers.Positions(ctx, d)
	for number, end := range ends {
		if positions[int32(number)] < end {
			return false
		}
	}
	return true
}
