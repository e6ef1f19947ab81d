package rows

import (
	"context"

	"github.com/wasmill/wasmill/sdk/go/members"
)

// Excerpt reduces JSON objects to some of their members. A nil Excerpt keeps them all. It is safe for concurrent use.
type Excerpt struct {
	// MayRename, if set, reports whether a schema can give the members other names in a run that begins now.
	MayRename func(context.Context) bool
	finder    members.Finder
}

// NewExcerpt returns nil if the names are nil, or too many.
func NewExcerpt(names []string) *Excerpt {
	e := new(Excerpt)
	if names == nil || e.finder.Add(names) == 0 && len(names) > 0 {
		return nil
	}
	return e
}

// forRun returns nil unless the names of the members are certain.
func (e *Excerpt) forRun(ctx context.Context) *Excerpt {
	if e != nil && e.MayRename != nil && e.MayRename(ctx) {
		return nil
	}
	return e
}

// Of returns an object without the other members, which is valid until the next use of buffer. It returns a value as it is unless
// members.Finder accepts it.
func (e *Excerpt) Of(value []byte, buffer *[]byte) []byte {
	if e == nil {
		return value
	}
	var few [16]members.Member
	found, ok := e.finder.Find(few[:0], value)
	if !ok {
		return value
	}
	text := append((*buffer)[:0], '{')
	for _, m := range found {
		text = append(append(text, value[m.From:m.To]...), ',')
	}
	*buffer = append(text[:max(len(text)-1, len("{"))], '}')
	return *buffer
}
