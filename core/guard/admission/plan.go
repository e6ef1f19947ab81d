package admission

import (
	"maps"
	"slices"
)

// MinLimit is the smallest memory limit that budgets are derived from, in bytes.
const MinLimit = 128 * mib

// TurnsBelow is the memory limit below which an oversized schema operation and the compiler take turns in the same
// memory. Both are rare, and each needs a quarter of the limit.
const TurnsBelow = 8 << 30

// Settings are the inputs of a Plan.
type Settings struct {
	Limit   int64 // bytes for the process and its children; 0 for no limit
	Machine int64 // bytes of physical memory; 0 if unknown
	Tiered  bool  // the broker has a tier store
	// Sizes override the defaults of consumers that have a flag, by name. They change only the consumers that follow them.
	Sizes map[string]int64
}

// Plan assigns a size to each consumer. It is immutable. A size is an upper bound: no consumer allocates it in advance.
type Plan struct {
	limit  int64
	active []Consumer
	sizes  map[string]int64
}

// NewPlan divides the memory. Without Sizes, the total is within any limit from MinLimit on, plus TierUploads if Tiered.
func NewPlan(s Settings) Plan {
	p := Plan{limit: s.Limit, sizes: map[string]int64{}}
	p.active = slices.DeleteFunc(Consumers(), func(c Consumer) bool { return c.Tiered && !s.Tiered })
	for i := range p.active {
		c := &p.active[i]
		c.Default = max(c.Default, c.roundDown(c.Grows.of(s.Machine)))
		p.sizes[c.Name] = c.unlimited(p.sizes)
	}
	if s.Limit > 0 {
		p.divideRest(p.takeShares())
	}
	defaults := maps.Clone(p.sizes)
	for _, c := range p.active {
		if size, set := s.Sizes[c.Name]; set && c.Flag != "" {
			p.sizes[c.Name] = size
		} else if was, now := defaults[c.Follows], p.sizes[c.Follows]; now != was {
			p.sizes[c.Name] = c.unlimited(p.sizes)
			if c.Weight > 0 && s.Limit > 0 { // it keeps the proportion that the limit gave it
				grown := float64(defaults[c.Name]) * max(float64(now)/float64(was), 1)
				p.sizes[c.Name] = min(p.sizes[c.Name], int64(grown))
			}
		}
	}
	return p
}

// Base is the part of the limit to which shares refer. It excludes the uploads to the tier store, whose size is fixed.
func (p Plan) Base() int64 {
	if p.limit == 0 {
		return 0
	}
	return max(p.limit-p.sizes[TierUploads], MinLimit)
}

// takeShares sizes the consumers without a weight, and returns what they leave.
func (p Plan) takeShares() (rest int64) {
	rest = p.Base() + p.sizes[TierUploads]
	for _, c := range p.active {
		size, share := c.unlimited(p.sizes), max(c.roundDown(c.Share.of(p.Base())), c.Min)
		if c.Name == Runtime || c.Share != (Fraction{}) && share < size {
			size = share
		}
		if p.sizes[c.Name] = size; c.Weight == 0 {
			rest -= p.Counted(c.Name)
		}
	}
	return rest
}

// divideRest lowers the consumers with a weight to their parts of rest.
func (p Plan) divideRest(rest int64) {
	sharing := slices.DeleteFunc(slices.Clone(p.active), func(c Consumer) bool { return c.Weight == 0 })
	var weights int64
	for _, c := range sharing {
		weights += c.Weight
	}
	part := func(c Consumer) int64 { return rest / weights * c.Weight }
	for { // a consumer whose part is below its minimum takes the minimum, which lowers the other parts
		i := slices.IndexFunc(sharing, func(c Consumer) bool { return part(c) < c.Min })
		if i < 0 {
			break
		}
		c := sharing[i]
		p.sizes[c.Name], rest, weights = c.Min, rest-c.Min, weights-c.Weight
		sharing = slices.Delete(sharing, i, i+1)
	}
	for _, c := range sharing {
		p.sizes[c.Name] = min(c.unlimited(p.sizes), c.roundDown(part(c)))
	}
}

func (p Plan) takesTurns() bool { return p.limit > 0 && p.limit < TurnsBelow }

// Consumers returns the consumers that the broker has.
func (p Plan) Consumers() []Consumer { return slices.Clone(p.active) }

// Size returns the bytes that a consumer may use; 0 for one that the broker does not have.
func (p Plan) Size(name string) int64 { return p.sizes[name] }

// Counted is Size without the memory that the consumer borrows from another.
func (p Plan) Counted(name string) int64 {
	if name == SchemasOversized && p.takesTurns() {
		return max(p.sizes[name]-p.sizes[Compiler], 0)
	}
	return p.sizes[name]
}

// Total is the memory that all consumers may use at once.
func (p Plan) Total() (bytes int64) {
	for _, c := range p.active {
		bytes += p.Counted(c.Name)
	}
	return bytes
}

// HeapLimit is the soft limit for Go's runtime; 0 for none. It is at least half of the limit, so that large explicit
// budgets for modules do not make the collector run continuously.
func (p Plan) HeapLimit() int64 {
	if p.limit == 0 {
		return 0
	}
	heap := p.limit
	for _, c := range p.active {
		if c.OffHeap {
			heap -= p.sizes[c.Name]
		}
	}
	return max(heap, p.limit/2)
}
