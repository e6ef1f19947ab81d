package abi

import (
	"errors"
	"slices"
)

// ImportTableGet is the function of ImportModule that reads a row of a lookup table.
const ImportTableGet = "table_get"

const tableImport = ImportModule + "." + ImportTableGet

// ReadsTables reports whether a module with these imports, each module.name, reads lookup tables.
func ReadsTables(imports []string) bool { return slices.Contains(imports, tableImport) }

// ErrLookup marks an error of Tables.Get that the module or the record caused, such as the name of a table that the
// stage may not read. Repeating the lookup would not help.
var ErrLookup = errors.New("table lookup failed")

// Tables are the lookup tables of one stage during a call. One goroutine uses them at a time.
type Tables interface {
	// Get returns the row with this key. It must not keep key. The value is valid until the next Get.
	//
	// An error ends the call. If it wraps ErrLookup, the module has failed and the record gets the stage's on_error.
	// Any other error is the broker's, and no record is at fault.
	Get(table string, key []byte) (value []byte, found bool, err error)
}
