package registry

import (
	"errors"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/workmem"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// evaluate answers a request within the budgets, and returns the records of a change. It can run the request's function
// more than once, so that function must have no effect outside q.answer.
func (q *query) evaluate(memory *admission.Schemas) (records []statelog.Record, err error) {
	q.meter = workmem.Meter{Budgets: memory, Slow: true}
	lack := q.meter.Run(q.ctx, func() {
		if q.answer = (Answer{}); q.Op.Changes() {
			records, err = changes[q.Op](q)
		} else {
			err = reads[q.Op](q)
		}
	})
	switch {
	case errors.Is(lack, workmem.ErrTooLarge):
		return nil, Refuse(InvalidSchema, "Cannot compile or compare the schema: %v.", lack)
	case lack != nil:
		return nil, lack
	}
	return records, err
}

func (q *query) compile(stored storedSchema) (compiled *schema.Schema, err error) {
	source, err := q.s.source(stored)
	if err == nil {
		compiled, err = schema.CompileWithin(&q.meter, source)
	}
	if err != nil {
		return nil, Refuse(InvalidSchema, "Invalid schema: %v", err)
	}
	return compiled, nil
}
