package records

import (
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/record"
)

// malformed are the faults that a producer has built into a batch. CORRUPT_MESSAGE would make clients send it again
// until their delivery timeout.
var malformed = []error{record.ErrMagic, record.ErrCount, record.ErrOffsets, record.ErrAttributes, record.ErrProducer}

func isMalformed(err error) bool {
	return slices.ContainsFunc(malformed, func(fault error) bool { return errors.Is(err, fault) })
}
