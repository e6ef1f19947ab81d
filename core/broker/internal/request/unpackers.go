package request

import (
	"sync"

	"github.com/wasmill/wasmill/core/record"
)

// Unpackers is a pool of *record.Unpacker.
var Unpackers = sync.Pool{New: func() any { return new(record.Unpacker) }}
