package abi

import "slices"

// The functions of ImportModule that give a module state. A module that imports any of them is stateful.
const (
	ImportStateGet    = "state_get"
	ImportStatePut    = "state_put"
	ImportStateDelete = "state_delete"
	ImportStateRange  = "state_range"
	ImportStateTime   = "state_time"
	ImportTimerSet    = "timer_set"
	ImportTimerDelete = "timer_delete"
)

// ExportPlainOutputs marks a stateful module whose output values are not encoded with the schema of its input. The
// host never calls it.
const ExportPlainOutputs = "wasmill_plain_outputs_v1"

// ExportBulk is ExportProcess for several records of a stateful module. It is optional, and rejects the first record that
// needs a call of its own.
const ExportBulk = "wasmill_bulk_v1"

// ExportStack returns the running functions of the script that a module interprets. It is optional.
const ExportStack = "wasmill_stack_v1"

// Limits of state. A call that exceeds one traps.
const (
	MaxStateKeyBytes   = 4096
	MaxStateValueBytes = 1 << 20
	// MaxStateCallBytes bounds the changes of one call: their keys and values, and StateChangeBytes for each.
	MaxStateCallBytes = 8 << 20
	StateChangeBytes  = 64
)

// flagTimer marks the descriptor of a timer.
const flagTimer = 1

var stateImports = []string{
	ImportModule + "." + ImportStateGet, ImportModule + "." + ImportStatePut, ImportModule + "." + ImportStateDelete,
	ImportModule + "." + ImportStateRange, ImportModule + "." + ImportStateTime,
	ImportModule + "." + ImportTimerSet, ImportModule + "." + ImportTimerDelete,
}

// IsStateful reports whether a module with these imports, each module.name, uses state.
func IsStateful(imports []string) bool {
	return slices.ContainsFunc(imports, func(name string) bool { return slices.Contains(stateImports, name) })
}

// State is the store of one stage during a call. Arguments are copied. Results are valid until the next change.
type State interface {
	Get(key []byte) (value []byte, found bool)
	// Put stores a value that expires after ttl milliseconds of stream time, or never if ttl is 0.
	Put(key, value []byte, ttl int64)
	Delete(key []byte)
	// First returns the first entry with from <= key < to. An empty to means no upper bound.
	First(from, to []byte) (key, value []byte, found bool)
	Time() int64
	SetTimer(key []byte, at int64)
	DeleteTimer(key []byte, at int64)
	// Undo reverts the changes of the call.
	Undo()
}
