package serde

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/workmem"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Session works on the records of one request or run, and asks the registry once for each id that fits. It implements
// pipeline.Codec. An error is the fault of a record, unless it is a *pipeline.AbortError: then the registry is
// unavailable, or the broker lacks memory. It is not safe for concurrent use.
type Session struct {
	meter      workmem.Meter
	decoded    decodedMemory
	pinned     int // memory of the schemas in known
	ctx        context.Context
	cache      *Cache
	known      map[int]found
	lastID     int
	scratch    schema.Scratch
	encoded    []byte
	stage      stageCodec
	renames    map[int]*schema.Renames   // of stage, by schema id
	selections map[int]*schema.Selection // likewise; nil for a schema that has none
}

type found struct {
	*entry       // nil: the id is unknown
	current bool // the registry said so during this session
}

var sessions = sync.Pool{New: func() any {
	return &Session{known: map[int]found{}, renames: map[int]*schema.Renames{}, selections: map[int]*schema.Selection{}}
}}

// Begin starts a session, which must be closed. A nil Cache has no registry.
func (c *Cache) Begin(ctx context.Context) *Session {
	s := sessions.Get().(*Session)
	s.ctx, s.cache, s.lastID = ctx, c, math.MaxInt32
	if c != nil {
		s.meter.Budgets = c.Memory
	}
	return s
}

// Close ends the session.
func (s *Session) Close() {
	clear(s.renames)
	clear(s.selections)
	s.forget()
	s.decoded.release()
	s.scratch.Tracer = nil
	*s = Session{known: s.known, renames: s.renames, selections: s.selections, scratch: s.scratch, encoded: s.encoded}
	sessions.Put(s)
}

// remember takes over the caller's use of an entry.
func (s *Session) remember(id int, f found) {
	if old := s.known[id].entry; old != nil {
		s.pinned -= old.Size()
		s.cache.release(old)
	}
	if s.known[id] = f; f.entry != nil {
		s.pinned += f.Size()
	}
}

// forget releases the session's schemas, except those with renames, which must not change between Decode and Encode.
func (s *Session) forget() {
	for id := range s.known {
		if s.renames[id] == nil {
			s.remember(id, found{})
			delete(s.known, id)
			delete(s.selections, id)
		}
	}
}

// schemaOf finds the schema of a value. It must belong to the subject, unless that is empty.
func (s *Session) schemaOf(value []byte, subject string) (*schema.Schema, int, error) {
	id, err := schema.ID(value)
	if err != nil {
		return nil, 0, err
	}
	compiled, err := s.schemaWithID(id, subject)
	return compiled, id, err
}

func (s *Session) schemaWithID(id int, subject string) (_ *schema.Schema, err error) {
	f, seen := s.known[id]
	if !seen && s.cache != nil {
		if s.pinned > s.cache.limit()/4 {
			s.forget()
		}
		f = found{entry: s.cache.get(s.ctx, id)}
		f.current = f.entry == nil && (id <= 0 || id > s.lastID)
		s.remember(id, f)
	}
	if !f.current && (f.entry == nil || subject != "" && !f.subjects[subject]) { // never refuse by cached knowledge
		if f.entry, s.lastID, err = s.fetch(id); err != nil {
			s.lastID = math.MaxInt32
			return nil, unavailable(fmt.Sprint("schema ", id), err)
		}
		s.remember(id, found{f.entry, true})
	}
	switch {
	case f.entry == nil:
		return nil, fmt.Errorf("schema id %d is unknown; register the schema with this cluster", id)
	case subject != "" && !f.subjects[subject]:
		return nil, fmt.Errorf("schema %d is not a version of subject %q; register it there", id, subject)
	}
	return f.Schema, nil
}

func (s *Session) fetch(id int) (*entry, int, error) {
	if s.cache == nil {
		return nil, 0, errors.New("there is none")
	}
	return s.cache.fetch(s.ctx, id, s.pinned)
}

func unavailable(what string, err error) error {
	if errors.Is(err, workmem.ErrTooLarge) {
		return lackOfMemory(fmt.Errorf("cannot load %s: %w", what, err))
	}
	return &pipeline.AbortError{Err: errcode.New(errcode.Overloaded,
		"cannot get %s from the schema registry: %v; retry", what, err).With("retry_after_ms", 1000)}
}

// undecodable explains why a key or value could not be converted to JSON.
func undecodable(part string, id int, err error) error {
	if errors.Is(err, schema.ErrUnclearIndex) { // failing the record would let on_error discard it before the repair
		return &pipeline.AbortError{Err: errcode.New(errcode.InvalidRecord, "cannot decode a %s of schema %d: %w", part, id, err)}
	}
	return fmt.Errorf("cannot decode the %s: %w", part, mismatch(id, err))
}

func mismatch(id int, err error) error {
	if err == nil || pipeline.Aborts(err) {
		return err
	}
	return fmt.Errorf("it does not match schema %d: %w", id, err)
}

// Decode appends a value as JSON.
func (s *Session) Decode(dst, value []byte) ([]byte, error) {
	compiled, id, err := s.schemaOf(value, "")
	if err != nil {
		return nil, fmt.Errorf("cannot decode the value: %w", err)
	}
	if dst, err = s.appendJSON(compiled, dst, value); err != nil {
		return nil, undecodable("value", id, err)
	}
	return dst, nil
}

func (s *Session) appendJSON(compiled *schema.Schema, dst, value []byte) ([]byte, error) {
	return s.decode(func() ([]byte, error) { return compiled.AppendJSONWithin(&s.meter, dst, value) })
}

// Encode converts JSON that was made from original, with the schema of original.
func (s *Session) Encode(made, original []byte) ([]byte, error) {
	if original == nil {
		return nil, errors.New("a tombstone has no schema to encode a value with")
	}
	compiled, id, err := s.schemaOf(original, "")
	if err != nil {
		return nil, err
	}
	value, err := s.encode(func(dst []byte) ([]byte, error) { return compiled.Encode(&s.scratch, dst, made, original) })
	return value, mismatch(id, err)
}

// Requirement names the subjects whose schemas the records of a topic must have. An empty name requires nothing.
type Requirement struct{ Key, Value string }

// Check returns why a record does not meet a requirement. A null key or value always does.
func (s *Session) Check(r *record.Record, required Requirement) error {
	if err := s.check(r.Key, required.Key); err != nil {
		return fmt.Errorf("key: %w", err)
	}
	if err := s.check(r.Value, required.Value); err != nil {
		return fmt.Errorf("value: %w", err)
	}
	return nil
}

func (s *Session) check(data []byte, subject string) error {
	if data == nil || subject == "" {
		return nil
	}
	compiled, id, err := s.schemaOf(data, subject)
	if err != nil {
		return err
	}
	if lack := s.metered(func() { err = compiled.Check(&s.scratch, data) }); lack != nil {
		return lack
	}
	return mismatch(id, err)
}
