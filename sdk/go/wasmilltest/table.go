package wasmilltest

import "fmt"

// Table lets the transform read a lookup table with these rows, by key. The test may change the map between runs.
func Table(name string, rows map[string]string) Option {
	return func(r *Runner) { r.tables[name] = rows }
}

// row implements wasmill.Host.Table. Its panics fail the call.
func (r *Runner) row(table string, key []byte) ([]byte, bool) {
	if !r.started {
		panic("tables are available only while a record or a timer is processed")
	}
	rows, known := r.tables[table]
	if !known {
		panic(fmt.Sprintf("there is no table %q; use the option wasmilltest.Table", table))
	}
	row, found := rows[string(key)]
	return []byte(row), found
}
