package engine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/abi"
)

// tableFuel is fixed, whether or not the lookup reads the disk, so that a replay uses the same fuel.
const tableFuel = 2000

var (
	errTablesOutsideBatch = errors.New("tables are available only while a record or a timer is processed")
	errNoTables           = errors.New("the stage has no tables; name them in its tables option")
)

// lastLookup is an instance's latest call of table_get.
type lastLookup struct {
	table string // kept between batches, so that a lookup allocates no name
	// unread is the row if it did not fit the module's buffer, and otherwise nil. The module asks again with a larger
	// buffer, and must get this row even if the table has changed.
	unread []byte
	key    []byte // a copy of the key of unread
}

// get returns the row with this key for a buffer of capacity bytes. It panics to end the call.
func (l *lastLookup) get(tables abi.Tables, table, key []byte, capacity uint64) (row []byte, found bool) {
	row, l.unread = l.unread, nil
	if string(table) != l.table {
		l.table = string(table)
	} else if row != nil && uint64(len(row)) <= capacity && bytes.Equal(key, l.key) {
		return row, true
	}
	row, found, err := tables.Get(l.table, key)
	switch {
	case errors.Is(err, abi.ErrLookup):
		panic(err)
	case err != nil:
		panic(&stopped{err})
	case found && uint64(len(row)) > capacity:
		l.unread, l.key = row, append(l.key[:0], key...)
	}
	return row, found
}

func hostTableGet(c *call, mem api.Memory, stack []uint64) {
	c.needRecord()
	switch size := uint32(stack[1]); {
	case c.in == nil:
		panic(errTablesOutsideBatch)
	case c.in.Tables == nil:
		panic(errNoTables)
	case size > abi.MaxNameBytes:
		panic(fmt.Errorf("a table name has %d bytes; the limit is %d", size, abi.MaxNameBytes))
	}
	c.tank.pay(tableFuel)
	capacity := uint64(uint32(stack[5]))
	row, found := c.lookup.get(c.in.Tables, c.view(mem, stack[0], stack[1]), c.view(mem, stack[2], stack[3]), capacity)
	if !found {
		stack[0] = api.EncodeI32(-1)
		return
	}
	if stack[0] = uint64(len(row)); capacity >= stack[0] && len(row) > 0 {
		copy(c.view(mem, stack[4], stack[0]), row)
	}
}
