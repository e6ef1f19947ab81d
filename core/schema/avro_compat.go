package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// avroPromotions lists the other types that can read a type.
var avroPromotions = map[avroKind][]avroKind{
	avroInt: {avroLong, avroFloat, avroDouble}, avroLong: {avroFloat, avroDouble}, avroFloat: {avroDouble},
	avroString: {avroBytes}, avroBytes: {avroString},
}

// avroComparison follows the specification's rules of schema resolution. It holds the pairs of reader and writer that
// it has seen. The library's check is not used, because it gives nullable fields an implicit default.
type avroComparison struct {
	seen   map[[2]*avroType]bool
	memory *workmem.Meter
}

func (f *avroFormat) reads(m *workmem.Meter, writer format) []string {
	if err := (avroComparison{map[[2]*avroType]bool{}, m}).compare(f.root, writer.(*avroFormat).root); err != nil {
		return []string{err.Error()}
	}
	return nil
}

func (c avroComparison) compare(r, w *avroType) error {
	if c.seen[[2]*avroType{r, w}] {
		return nil
	}
	c.seen[[2]*avroType{r, w}] = true
	defer c.memory.Refund(frameBytes)
	if err := c.memory.Charge(pairBytes + frameBytes); err != nil {
		return err
	}
	switch {
	case w.kind == avroUnion:
		for _, branch := range w.branches {
			if err := c.compare(r, branch); err != nil {
				return err
			}
		}
	case r.kind == avroUnion:
		if branch := r.branchFor(w); branch != nil {
			return c.compare(branch, w)
		}
		return fmt.Errorf("no branch of the reader's union can read %.255s", w.label())
	case !r.matches(w):
		return fmt.Errorf("%.255s cannot read %.255s", r.label(), w.label())
	case r.precision > 0 && w.precision > 0 && (r.precision != w.precision || r.scale != w.scale):
		return fmt.Errorf("decimal(%d,%d) cannot read decimal(%d,%d)", r.precision, r.scale, w.precision, w.scale)
	case r.kind == avroRecord:
		return c.fields(r, w)
	case r.items != nil:
		return c.compare(r.items, w.items)
	}
	for _, symbol := range w.symbols {
		if _, known := r.positions[symbol]; !known && !r.hasDefault {
			return fmt.Errorf("enum %.255s has neither the symbol %.255s nor a default", r.name, symbol)
		}
	}
	return nil
}

var errNoDefault = errors.New("the writer lacks it, and the reader has no valid default for it")

func (c avroComparison) fields(r, w *avroType) error {
	for i := range r.fields {
		f := &r.fields[i]
		var sources []int
		for _, name := range append([]string{f.name}, f.aliases...) {
			if at, ok := w.positions[name]; ok && !slices.Contains(sources, at) {
				sources = append(sources, at)
			}
		}
		var err error
		switch {
		case len(sources) > 1:
			err = errors.New("its name and aliases match several fields of the writer")
		case len(sources) == 1:
			err = c.compare(f.typ, w.fields[sources[0]].typ)
		case !f.hasDefault:
			err = errNoDefault
		}
		if err != nil {
			return inField(f.name, err)
		}
	}
	return nil
}

// label names a type. It is unique among the branches of a union.
func (t *avroType) label() string {
	if t.kind == avroFixed {
		return fmt.Sprintf("fixed(%d) %s", t.size, t.name)
	}
	return strings.TrimSpace(avroKinds[t.kind] + " " + t.name)
}

func shortName(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// matches reports whether t is the type to read w with. Neither is a union.
func (t *avroType) matches(w *avroType) bool {
	if t.kind != w.kind {
		return slices.Contains(avroPromotions[w.kind], t.kind)
	}
	return (t.kind != avroFixed || t.size == w.size) && (shortName(t.name) == shortName(w.name) ||
		slices.Contains(t.aliases, w.name) || slices.Contains(t.aliases, shortName(w.name)))
}

// branchFor returns the branch of a union that reads w: the same type, or else an alias, or else the first match.
func (t *avroType) branchFor(w *avroType) *avroType {
	at, same := t.positions[w.label()]
	if !same {
		at = slices.IndexFunc(t.branches, func(b *avroType) bool { return b.matches(w) && slices.Contains(b.aliases, w.name) })
	}
	if at < 0 {
		at = slices.IndexFunc(t.branches, func(b *avroType) bool { return b.matches(w) })
	}
	if at < 0 {
		return nil
	}
	return t.branches[at]
}
