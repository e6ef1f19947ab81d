//go:build !wasip1

package wasmill

const noState = "state exists only in a broker: build the module and run it with 'wasmill module test'"

func hostStateGet(_, _ []byte) int32      { panic(noState) }
func hostStateRange(_, _, _ []byte) int32 { panic(noState) }
func hostStatePut(_, _ []byte, _ int64)   { panic(noState) }
func hostStateDelete([]byte)              { panic(noState) }
func hostStateTime() int64                { panic(noState) }
func hostTimerSet([]byte, int64)          { panic(noState) }
func hostTimerDelete([]byte, int64)       { panic(noState) }
