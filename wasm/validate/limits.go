package validate

import (
	"math"
	"reflect"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// Limits bound a module. A field that is zero takes its value of DefaultLimits.
type Limits struct {
	MaxBytes           int // of the binary
	MaxMemoryBytes     int // that its memory may need at the start
	MaxTypes           int
	MaxValues          int // parameters, and results, of one type
	MaxImports         int
	MaxFunctions       int
	MaxBodyBytes       int // of one function
	MaxNesting         int // blocks within blocks of one function
	MaxLocals          int // of one function
	MaxAllLocals       int // of all functions
	MaxTables          int
	MaxTableElements   int // of all tables together; they escape the memory limit
	MaxGlobals         int
	MaxExports         int
	MaxElementSegments int
	MaxSegmentElements int // of all element segments; toolchains write at most one a function, and each instance allocates each
	MaxDataSegments    int
	MaxCustomSections  int
	MaxCompileTime     time.Duration // of one core, as estimated
	MaxBodyCompileTime time.Duration // of one function
}

// DefaultLimits are the limits of a broker without configuration.
func DefaultLimits() Limits {
	return Limits{
		MaxBytes: 64 << 20, MaxMemoryBytes: abi.DefaultMemoryBytes, MaxTypes: 10_000, MaxValues: 1000, MaxImports: 256,
		MaxFunctions: 200_000, MaxBodyBytes: 1 << 20, MaxNesting: 10_000, MaxLocals: 50_000, MaxAllLocals: 2_000_000,
		MaxTables: 16, MaxTableElements: 1 << 20, MaxGlobals: 100_000, MaxExports: 10_000, MaxElementSegments: 10_000,
		MaxSegmentElements: 200_000, MaxDataSegments: 100_000, MaxCustomSections: 1000, MaxCompileTime: 20 * time.Second,
		MaxBodyCompileTime: 3 * time.Second,
	}
}

// StoredLimits apply to a module that was accepted earlier, possibly by another release or with other settings.
// The table limits are kept: they determine how far a running module may grow its tables, and must never be lowered.
func StoredLimits() Limits {
	const none = math.MaxInt32
	return Limits{
		MaxBytes: none, MaxMemoryBytes: none, MaxTypes: none, MaxValues: none, MaxImports: none, MaxFunctions: none,
		MaxBodyBytes: none, MaxNesting: none, MaxLocals: none, MaxAllLocals: none, MaxGlobals: none, MaxExports: none,
		MaxElementSegments: none, MaxSegmentElements: none, MaxDataSegments: none, MaxCustomSections: none,
		MaxCompileTime: math.MaxInt64, MaxBodyCompileTime: math.MaxInt64,
		MaxTables: 16, MaxTableElements: 1 << 20,
	}
}

// WithDefaults fills the fields that are not set.
func (l Limits) WithDefaults() Limits {
	set, defaults := reflect.ValueOf(&l).Elem(), reflect.ValueOf(DefaultLimits())
	for i := range set.NumField() {
		if set.Field(i).IsZero() {
			set.Field(i).Set(defaults.Field(i))
		}
	}
	return l
}
