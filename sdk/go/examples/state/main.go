// State runs the command in each record's value on the store, and emits the result. See "State vectors" in the ABI.
package main

import (
	"slices"
	"strconv"
	"strings"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

func record(r *wasmill.Record, out *wasmill.Output) {
	emit := func(value []byte) { out.Emit(wasmill.Emission{Key: r.Key(), Value: value}) }
	if r.IsTimer() {
		emit(strconv.AppendInt([]byte("timer "), r.Timestamp(), 10))
		return
	}
	key := r.Key()
	command, argument, _ := strings.Cut(string(r.Value()), " ")
	number, _ := strconv.ParseInt(argument, 10, 64) // not every command has one
	switch command {
	case "get":
		value, found := wasmill.StateGet(key)
		if !found {
			value = []byte("none")
		}
		emit(value)
	case "put":
		wasmill.StatePut(key, []byte(argument), 0)
	case "expire":
		wasmill.StatePut(key, []byte("expiring"), number)
	case "delete":
		wasmill.StateDelete(key)
	case "range":
		for k, v := range wasmill.StateRange(key, []byte(argument)) {
			emit(slices.Concat(k, []byte("="), v))
		}
	case "time":
		emit(strconv.AppendInt(nil, wasmill.StateTime(), 10))
	case "set":
		wasmill.SetTimer(key, number)
	case "unset":
		wasmill.DeleteTimer(key, number)
	default:
		wasmill.StatePut(key, []byte("undone"), 0)
		if command != "reject" {
			panic("unknown command")
		}
		out.Reject(1, "rejected")
	}
}

func init() { wasmill.Register(wasmill.Transform{Record: record}) }

func main() {}
