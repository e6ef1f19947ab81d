// Table replaces each record's value with the row that a table has for its key, and drops records without a row.
package main

import (
	"errors"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

func newTransform() wasmill.Transform {
	var table string
	return wasmill.Transform{
		Fields: wasmill.FieldKey,
		Init: func([]byte) error {
			var ok bool
			if table, ok = wasmill.Config("table"); !ok {
				return errors.New(`the configuration needs a "table"`)
			}
			return nil
		},
		Record: func(r *wasmill.Record, out *wasmill.Output) {
			if r.Key() == nil {
				return
			}
			if row, found := wasmill.TableGet(table, r.Key()); found {
				r.SetValue(row)
				out.Keep()
			}
		},
	}
}

func init() { wasmill.Register(newTransform()) }

func main() {}
