package engine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/abi"
)

// The charges are fixed, whether or not the store reads the disk, so that a replay uses the same fuel.
const (
	stateFuel = 2000
	rangeFuel = 10_000
)

var errNoState = errors.New("state is available only while a record or a timer is processed")

func (c *call) state(fuel int64) abi.State {
	if c.in == nil || c.in.State == nil {
		panic(errNoState)
	}
	c.tank.pay(fuel)
	return c.in.State
}

func (c *call) stateKey(mem api.Memory, ptr, size uint64) []byte {
	if uint32(size) > abi.MaxStateKeyBytes {
		panic(fmt.Errorf("a state key has %d bytes; the limit is %d", uint32(size), abi.MaxStateKeyBytes))
	}
	return c.view(mem, ptr, size)
}

// changeState returns the state and the key of a change, and counts the change against the call's limit.
func (c *call) changeState(mem api.Memory, stack []uint64, valueBytes int) (abi.State, []byte) {
	s, key := c.state(stateFuel), c.stateKey(mem, stack[0], stack[1])
	if c.changed += abi.StateChangeBytes + len(key) + valueBytes; c.changed > abi.MaxStateCallBytes {
		panic(fmt.Errorf("one record changes more than %d bytes of state; use timers to spread the work", abi.MaxStateCallBytes))
	}
	return s, key
}

func hostStateGet(c *call, mem api.Memory, stack []uint64) {
	value, found := c.state(stateFuel).Get(c.stateKey(mem, stack[0], stack[1]))
	if !found {
		stack[0] = api.EncodeI32(-1)
		return
	}
	if stack[0] = uint64(len(value)); uint64(uint32(stack[3])) >= stack[0] && len(value) > 0 {
		copy(c.view(mem, stack[2], stack[0]), value)
	}
}

func hostStatePut(c *call, mem api.Memory, stack []uint64) {
	value, ttl := c.view(mem, stack[2], stack[3]), int64(stack[4])
	if len(value) > abi.MaxStateValueBytes {
		panic(fmt.Errorf("a state value has %d bytes; the limit is %d", len(value), abi.MaxStateValueBytes))
	}
	if ttl < 0 {
		panic(fmt.Errorf("a state value has the time to live %d; use 0 for no expiry", ttl))
	}
	s, key := c.changeState(mem, stack, len(value))
	s.Put(key, value, ttl)
}

func hostStateDelete(c *call, mem api.Memory, stack []uint64) {
	s, key := c.changeState(mem, stack, 0)
	s.Delete(key)
}

func hostStateRange(c *call, mem api.Memory, stack []uint64) {
	key, value, found := c.state(rangeFuel).First(c.view(mem, stack[0], stack[1]), c.view(mem, stack[2], stack[3]))
	if !found {
		stack[0] = api.EncodeI32(-1)
		return
	}
	if stack[0] = uint64(4 + len(key) + len(value)); uint64(uint32(stack[5])) >= stack[0] {
		buf := c.view(mem, stack[4], stack[0])
		binary.LittleEndian.PutUint32(buf, uint32(len(key)))
		copy(buf[4+copy(buf[4:], key):], value)
	}
}

func hostStateTime(c *call, _ api.Memory, stack []uint64) {
	c.needRecord()
	stack[0] = uint64(c.state(0).Time())
}

func hostTimerSet(c *call, mem api.Memory, stack []uint64) {
	s, key := c.changeState(mem, stack, 0)
	s.SetTimer(key, int64(stack[2]))
}

func hostTimerDelete(c *call, mem api.Memory, stack []uint64) {
	s, key := c.changeState(mem, stack, 0)
	s.DeleteTimer(key, int64(stack[2]))
}
