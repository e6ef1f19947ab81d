package members

import (
	"encoding/binary"
	"slices"
)

const (
	maxSteps     = 256
	literalBytes = 16
	// A Cache parses firstPause texts before it learns a shape, so that short series do not pay for it. When its misses
	// exceed its hits by maxDebt, it forgets the shape and parses longPause texts.
	firstPause, longPause, maxDebt = 8, 256, 4
)

// Cache speeds up a series of searches with one Finder. It remembers the shape of a text: everything but the strings,
// numbers and words that are values. A text with that shape is compared instead of parsed. It is not safe for concurrent
// use.
type Cache struct {
	steps        []step
	members      []placed
	parsed, debt int // parsed counts up to firstPause
}

// step is a literal part of a shape, and what follows it.
type step struct {
	words, masks [2]uint64
	literal      [literalBytes]byte
	length       int
	next         follower
	start        int // of the literal in the latest text
}

type follower uint8

const (
	nothing follower = iota
	content          // of a string, whose quotes belong to the literals
	scalar           // any other value
)

// placed is a Member of every text that has the shape.
type placed struct {
	from, to anchor
	name     Set
}

type anchor struct{ step, offset int }

// Reset forgets the shape. It must be called before the Cache is used with another Finder.
func (c *Cache) Reset() { c.steps, c.parsed, c.debt = c.steps[:0], 0, 0 }

// Find is f.Find.
func (c *Cache) Find(f *Finder, dst []Member, text []byte) (_ []Member, ok bool) {
	if len(c.steps) > 0 {
		if c.follow(text) {
			c.debt = max(c.debt-1, 0)
			for _, m := range c.members {
				from, to := c.steps[m.from.step].start+m.from.offset, c.steps[m.to.step].start+m.to.offset
				dst = append(dst, Member{int32(from), int32(to), m.name})
			}
			return dst, true
		}
		if c.debt++; c.debt > maxDebt {
			c.pause()
		}
	}
	had := len(dst)
	if dst, ok = f.Find(dst, text); ok && len(c.steps) == 0 {
		if c.parsed++; c.parsed >= firstPause {
			c.learn(text, dst[had:])
		}
	}
	return dst, ok
}

func (c *Cache) pause() { c.steps, c.parsed, c.debt = c.steps[:0], firstPause-longPause, 0 }

// follow reports whether a text has the shape, and notes where each step starts.
func (c *Cache) follow(b []byte) bool {
	i := 0
	for n := range c.steps {
		s := &c.steps[n]
		if i+literalBytes <= len(b) {
			w := b[i : i+literalBytes : i+literalBytes]
			if (binary.LittleEndian.Uint64(w)^s.words[0])&s.masks[0]|(binary.LittleEndian.Uint64(w[8:])^s.words[1])&s.masks[1] != 0 {
				return false
			}
		} else if i+s.length > len(b) || string(b[i:i+s.length]) != string(s.literal[:s.length]) {
			return false
		}
		s.start, i = i, i+s.length
		switch s.next {
		case content:
			if i = special(b, i); at(b, i) == '\\' {
				i = escapes(b, i) - len(`"`)
			}
		case scalar:
			if i = value(b, i, maxDepth); i == invalid {
				return false
			}
		case nothing:
		}
		if i > len(b) {
			return false
		}
	}
	return i == len(b)
}

// learn takes the shape of a valid text that has these members.
func (c *Cache) learn(b []byte, found []Member) {
	literal := 0 // where the current one starts
	for i := 0; i < len(b) && len(c.steps) <= maxSteps; {
		switch b[i] {
		case '{', '}', '[', ']', ',', ':', ' ', '\t', '\n', '\r':
			i++
			continue
		}
		switch end := value(b, i, 0); {
		case at(b, space(b, end)) == ':': // a key
			i = end
		case b[i] == '"':
			c.add(b, literal, i+1, content)
			i, literal = end, end-1
		default:
			c.add(b, literal, i, scalar)
			i, literal = end, end
		}
	}
	if c.add(b, literal, len(b), nothing); len(c.steps) > maxSteps {
		c.pause()
		return
	}
	c.members = c.members[:0]
	for _, m := range found {
		c.members = append(c.members, placed{c.anchor(int(m.From)), c.anchor(int(m.To)), m.Name})
	}
}

// add appends the steps for the literal b[from:to], unless there are too many.
func (c *Cache) add(b []byte, from, to int, next follower) {
	for ; from < to && len(c.steps) <= maxSteps; from += literalBytes {
		s := step{start: from}
		if s.length = copy(s.literal[:], b[from:to]); from+s.length == to {
			s.next = next
		}
		for i, char := range s.literal[:s.length] {
			s.words[i/8] |= uint64(char) << (i % 8 * 8)
			s.masks[i/8] |= 0xff << (i % 8 * 8)
		}
		c.steps = append(c.steps, s)
	}
}

// anchor locates a position that lies in a literal of the text that was just learned.
func (c *Cache) anchor(position int) anchor {
	n, _ := slices.BinarySearchFunc(c.steps, position+1, func(s step, target int) int { return s.start - target })
	return anchor{n - 1, position - c.steps[n-1].start}
}
