package wasmill

// TableGet returns the row of a lookup table with a key, unless it is missing or deleted. A row with a registered schema
// is returned as JSON. The caller owns the row.
//
// The stage must name the table in its tables option, or in the "table" key of its configuration; otherwise the call
// fails. A module that calls TableGet needs the tables capability.
func TableGet(table string, key []byte) (row []byte, found bool) {
	return receive(func(buf []byte) int32 { return hostTableGet(table, key, buf) })
}
