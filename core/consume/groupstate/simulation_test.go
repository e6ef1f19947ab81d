package groupstate

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

// topics are what there is in a test.
type topics struct {
	all   map[string]Topic
	racks map[Partition]string
}

func (t topics) Topic(name string) Topic { return t.all[name] }
func (t topics) Rack(p Partition) string { return t.racks[p] }

// consumer is a member as it sees itself. It finishes what it has in hand, commits, and asks for more.
type consumer struct {
	generation    int32
	reads, before map[Partition]bool // by the last answer and the one before
	next          map[Partition]int64
}

// world is a group with its consumers, and what became of the records.
type world struct {
	rng       *rand.Rand
	topics    topics
	group     Group
	written   map[string]*Group // what a log of all changes adds up to
	consumers map[string]*consumer
	done      map[Partition]int64 // what comes after the last record that somebody has done
	crashed   bool                // a record may be done twice from now on
	hasty     bool                // a broken machine: partitions go to others before they are given up
}

// change makes a change of the group, as a coordinator does.
func (w *world) change(do func(g *Group) error) error {
	next := w.group
	if err := do(&next); err != nil {
		return err
	}
	next.Balance(w.topics)
	if w.hasty {
		for id, m := range next.members.All() {
			if m.Owes() {
				var claims []Claim
				for _, c := range m.Claims {
					if c.Until == 0 {
						claims = append(claims, c)
					}
				}
				next.setClaims(id, claims, m.Changed)
			}
		}
		next.Balance(w.topics)
	}
	for _, r := range Changes("g", &w.group, &next) {
		if err := Restore(w.written, r); err != nil {
			return err
		}
	}
	again := next
	if again.Balance(w.topics); again.Generation != next.Generation {
		return fmt.Errorf("generation %d: balancing twice is not balancing once", next.Generation)
	}
	w.group = next
	return nil
}

func (w *world) join(id string) error {
	names := []string{"a", "b", "c"}[:1+w.rng.IntN(3)]
	err := w.change(func(g *Group) error { return g.Join(id, Spec{Topics: names}, nil) })
	w.crashed = w.crashed || w.consumers[id] != nil
	w.consumers[id] = &consumer{generation: w.group.Generation}
	return err
}

// fetch is a question for records, after everything in hand was done and committed.
func (w *world) fetch(id string) error {
	c := w.consumers[id]
	if err := w.change(func(g *Group) error { return g.Heartbeat(id, c.generation) }); err != nil {
		return err
	}
	asked := c.generation
	next := map[Partition]int64{}
	c.before, c.reads, c.generation = c.reads, map[Partition]bool{}, w.group.Generation
	for _, claim := range w.group.Member(id).Claims {
		if claim.Until != 0 {
			continue
		}
		p := claim.Partition
		offset, known := c.next[p]
		if !known || asked < claim.Since {
			offset = w.group.offsets.Get(p)
		}
		if offset > w.done[p] || offset < w.done[p] && !w.crashed {
			return fmt.Errorf("%s is to read %v from %d on, and %d comes next", id, p, offset, w.done[p])
		}
		c.reads[p], next[p] = true, offset
	}
	c.next = next
	return nil
}

// work does some of the records that a consumer has, and commits that now or later.
func (w *world) work(id string) error {
	c := w.consumers[id]
	for p := range c.next {
		c.next[p] += int64(w.rng.IntN(3))
		w.done[p] = max(w.done[p], c.next[p])
	}
	return w.change(func(g *Group) error { return g.Commit(id, c.generation, c.next) })
}

// check finds two consumers that have one partition in hand.
func (w *world) check() error {
	readers := map[Partition]string{}
	for id, c := range w.consumers {
		for _, reads := range []map[Partition]bool{c.reads, c.before} {
			for p := range reads {
				if other := readers[p]; other != "" && other != id {
					return fmt.Errorf("%s and %s both read %v", id, other, p)
				}
				readers[p] = id
			}
		}
	}
	if got := w.written["g"]; got != nil && !reflect.DeepEqual(flat(got), flat(&w.group)) {
		return fmt.Errorf("written is %+v\nnot %+v", flat(got), flat(&w.group))
	}
	return nil
}

// flat is a group without what differs between equal ones.
func flat(g *Group) map[string]any {
	out := map[string]any{"generation": g.Generation, "empty": g.EmptySince.IsZero(), "topics": len(g.topics)}
	for id, m := range g.members.All() {
		out[id] = fmt.Sprintf("%+v", *m)
	}
	for p, offset := range g.offsets.All() {
		out[fmt.Sprint(p)] = offset
	}
	return out
}

// step does something at random.
func (w *world) step() error {
	id := fmt.Sprint("m", w.rng.IntN(5))
	c := w.consumers[id]
	switch n := w.rng.IntN(20); {
	case n == 0:
		t := w.topics.all["b"]
		t.Partitions++
		w.topics.all["b"] = t
		return w.change(func(*Group) error { return nil })
	case c == nil || n == 1:
		return w.join(id)
	case n == 2: // it is gone, and what it did not commit is done again
		delete(w.consumers, id)
		return w.change(func(g *Group) error { g.Leave(id, time.Time{}.Add(time.Hour)); return nil })
	case n < 10:
		return w.work(id)
	}
	return w.fetch(id)
}

func newWorld(seed uint64) *world {
	return &world{
		rng:       rand.New(rand.NewPCG(seed, 0)),
		topics:    topics{all: map[string]Topic{"a": {1, 4, 0}, "b": {2, 1, 0}, "c": {3, 7, 0}}},
		consumers: map[string]*consumer{}, done: map[Partition]int64{}, written: map[string]*Group{},
	}
}

// TestConsumersShareTheWork lets consumers come, go, work and be restarted at random: no partition is in two hands, no record
// is skipped, none is done twice unless its consumer was restarted, and in the end everything is read and fairly shared.
func TestConsumersShareTheWork(t *testing.T) {
	for seed := range uint64(25) {
		w := newWorld(seed)
		for n := range 300 {
			err := w.step()
			if err == nil {
				err = w.check()
			}
			if err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, n, err)
			}
		}
		w.settle(t, seed)
	}
}

// settle lets everybody ask until nothing changes any more.
func (w *world) settle(t *testing.T, seed uint64) {
	t.Helper()
	for round := 0; ; round++ {
		before, owes := w.group.Generation, false
		for id := range w.consumers {
			if err := w.fetch(id); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		for _, m := range w.group.members.All() {
			owes = owes || m.Owes()
		}
		if w.group.Generation == before && !owes {
			break
		}
		if round > 5 {
			t.Fatalf("seed %d: the group does not come to rest", seed)
		}
	}
	for name, topic := range w.topics.all {
		readers := map[string]int{}
		for id, m := range w.group.members.All() {
			for _, read := range m.Topics {
				if read == name {
					readers[id] = 0
				}
			}
		}
		claimed := 0
		for id, m := range w.group.members.All() {
			for _, c := range m.Claims {
				if c.Topic == name {
					readers[id]++
					claimed++
				}
			}
		}
		for id, n := range readers {
			if fair := int(topic.Partitions) / len(readers); n < fair || n > fair+1 {
				t.Errorf("seed %d: %s reads %d of %d partitions of %s, of %d members", seed, id, n, topic.Partitions, name, len(readers))
			}
		}
		if len(readers) > 0 && claimed != int(topic.Partitions) {
			t.Errorf("seed %d: %d of %d partitions of %s are read", seed, claimed, topic.Partitions, name)
		}
	}
}

// TestHastyMachineIsCaught: a machine that gives partitions to others before they are given up is found out.
func TestHastyMachineIsCaught(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(seed)
		w.hasty = true
		for range 300 {
			if w.step() != nil || w.check() != nil {
				return
			}
		}
	}
	t.Error("two consumers had one partition, and nobody noticed")
}
