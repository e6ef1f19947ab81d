package serde

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/schema"
)

// Encoder describes how the JSON of a stage gets a schema again. The zero value stands for JSON that stays plain.
type Encoder struct {
	schema.Conversion
	SchemaID int // 0 for the schema of each value
	Prunes   bool
	Own      bool // it is the stage that decodes the value or reads the row
}

// sharedStage is what the runs of a stage share. It is safe for concurrent use.
type sharedStage struct {
	Stage
	resolved   atomic.Pointer[plan]
	followed   fromUpstream[schema.Renames]
	guarded    fromUpstream[schema.PlainGuard]
	typedPaths struct { // those of guarded
		once  sync.Once
		paths []schema.Path
	}
}

// plan has the paths that a stage follows. They can depend on the schema of its Encoder, which never changes.
type plan struct {
	paths      []schema.Path
	plainPaths []schema.Path // without those of later stages, which follow their own fields in plain JSON
	digest     string        // equal for stages that can share a schema.Renames
	checks     bool          // the types can be traced to the Encoder
}

// follows reports whether the stage needs a schema.Renames for each value.
func (s *Stage) follows() bool {
	return len(s.Paths) > 0 || len(s.Later) > 0 || s.Target != (Target{}) || s.Encoder.Route != nil || s.Rows
}

// resolve sets c.plan. An error ends the run.
func (c *stageCodec) resolve() error {
	if c.plan = c.resolved.Load(); c.plan == nil {
		p, err := c.newPlan()
		if err != nil {
			return err
		}
		c.plan = p
		c.resolved.Store(p)
	}
	c.key.paths = c.plan.digest
	return nil
}

func (c *stageCodec) newPlan() (*plan, error) {
	e, later := &c.Encoder, c.Later
	var stored []schema.Path
	if e.SchemaID != 0 && (e.Prunes || e.Own && len(later) > 0) {
		target, err := c.outputSchema(e.SchemaID)
		if err != nil {
			return nil, err
		}
		if target.Language() != schema.JSON && e.Own {
			later = nil
		}
		if e.Prunes {
			stored = target.StoredPaths()
			for i := range stored {
				stored[i].Later = true
			}
			stored = e.Route.Sources(stored)
		}
	}
	p := &plan{paths: slices.Concat(c.Paths, later, stored), plainPaths: slices.Concat(c.Paths, stored)}
	p.checks = e.Route != nil && !slices.ContainsFunc(e.Route, func(m schema.Mapping) bool { return m.Guessed })
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v %#v", p.paths, *e))
	p.digest = string(sum[:])
	return p, nil
}

// checkConversion refuses a value that would lose a field or a meaning on its way to another format.
func (c *stageCodec) checkConversion(renames *schema.Renames, value []byte, id int) (err error) {
	if !c.Target.Prunes && id != c.Target.SchemaID && c.known[id].Language() == schema.Protobuf {
		if lack := c.metered(func() { err = renames.CheckDeclared(&c.meter, value, &c.Copies) }); lack != nil {
			return lack
		}
		if err != nil {
			return fmt.Errorf("cannot convert a value of schema %d: %w", id, err)
		}
	}
	return c.checkTypes(renames, value, id)
}

// checkTypes refuses a value with a field that the Encoder would write as a type of another meaning.
func (c *stageCodec) checkTypes(renames *schema.Renames, value []byte, id int) error {
	if !c.plan.checks {
		return nil
	}
	if c.Encoder.SchemaID != 0 {
		id = c.Encoder.SchemaID
	}
	target, err := c.outputSchema(id)
	if err != nil {
		return err
	}
	if lack := c.metered(func() { err = renames.CheckTypes(&c.scratch, value, target, &c.Encoder.Conversion) }); lack != nil {
		return lack
	}
	return mismatch(id, err)
}
