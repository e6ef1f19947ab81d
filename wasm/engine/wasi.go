package engine

import (
	"context"
	"encoding/binary"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"github.com/wasmill/wasmill/wasm/abi"
)

// What toolchains link against is WASI preview 1, where there are files, directories and sockets. Here there are none, so
// that what remains is small: the time, random bytes, standard output and standard error, one variable of the environment.
// Every function takes a time that its fuel pays for, whatever it is called with.

// The error numbers of WASI that modules get to see.
const (
	wasiOK      = 0
	wasiBadFD   = 8
	wasiFault   = 21
	wasiInvalid = 28
	wasiNoSys   = 52
)

const (
	maxVectors       = 1024 // of one fd_write; what is left is written by the next, as with any stream
	maxSubscriptions = 64   // of one poll_oneoff
)

// wasiFunctions are what the functions of abi.WASIFunctions do; they return an error number. Those that are not here speak
// of files that are not open, or do not exist here.
var wasiFunctions = map[string]func(c *call, mem api.Memory, p []uint64) (errno uint32){
	"args_get":            succeed,
	"args_sizes_get":      wasiArgsSizes,
	"clock_res_get":       wasiClockResolution,
	"clock_time_get":      wasiClockTime,
	"environ_get":         wasiEnviron,
	"environ_sizes_get":   wasiEnvironSizes,
	"fd_close":            standardOnly,
	"fd_datasync":         standardOnly,
	"fd_fdstat_get":       wasiStat,
	"fd_fdstat_set_flags": standardOnly,
	"fd_filestat_get":     wasiFileStat,
	"fd_read":             wasiRead,
	"fd_sync":             standardOnly,
	"fd_write":            wasiWrite,
	"poll_oneoff":         wasiPoll,
	"proc_raise":          notThere,
	"random_get":          wasiRandom,
	"sched_yield":         succeed,
}

// linkWASI offers the functions to a runtime.
func linkWASI(ctx context.Context, rt wazero.Runtime) error {
	b := rt.NewHostModuleBuilder(abi.WASIModule)
	for _, f := range abi.WASIFunctions {
		do := wasiFunctions[f.Name]
		if do == nil {
			do = noFile
		}
		run := api.GoModuleFunc(func(ctx context.Context, m api.Module, stack []uint64) {
			c := callOf(ctx)
			c.tank.pay(hostCallFuel)
			stack[0] = uint64(do(c, m.Memory(), stack))
		})
		if f.Name == "proc_exit" { // it does not return
			run = func(_ context.Context, _ api.Module, stack []uint64) { panic(sys.NewExitError(uint32(stack[0]))) }
		}
		b.NewFunctionBuilder().WithGoModuleFunction(run, []api.ValueType(f.Params), []api.ValueType(f.Results)).Export(f.Name)
	}
	_, err := b.Instantiate(ctx)
	return err
}

func succeed(*call, api.Memory, []uint64) uint32  { return wasiOK }
func noFile(*call, api.Memory, []uint64) uint32   { return wasiBadFD }
func notThere(*call, api.Memory, []uint64) uint32 { return wasiNoSys }

// standardOnly succeeds for standard input, output and error.
func standardOnly(_ *call, _ api.Memory, p []uint64) uint32 {
	if uint32(p[0]) > 2 {
		return wasiBadFD
	}
	return wasiOK
}

// put writes numbers to addresses, in pairs.
func put(mem api.Memory, pairs ...uint64) uint32 {
	for i := 0; i < len(pairs); i += 2 {
		if !mem.WriteUint32Le(uint32(pairs[i]), uint32(pairs[i+1])) {
			return wasiFault
		}
	}
	return wasiOK
}

func put64(mem api.Memory, at, v uint64) uint32 {
	if !mem.WriteUint64Le(uint32(at), v) {
		return wasiFault
	}
	return wasiOK
}

func wasiArgsSizes(_ *call, mem api.Memory, p []uint64) uint32 { return put(mem, p[0], 0, p[1], 0) }

func wasiEnvironSizes(c *call, mem api.Memory, p []uint64) uint32 {
	environment := c.sandbox.environment
	return put(mem, p[0], uint64(strings.Count(environment, "\x00")), p[1], uint64(len(environment)))
}

func wasiEnviron(c *call, mem api.Memory, p []uint64) uint32 {
	c.tank.pay(int64(len(c.sandbox.environment)))
	if !mem.WriteString(uint32(p[1]), c.sandbox.environment) {
		return wasiFault
	}
	pointer, at := p[0], p[1]
	for variable := range strings.SplitAfterSeq(c.sandbox.environment, "\x00") {
		if variable != "" && put(mem, pointer, at) != wasiOK {
			return wasiFault
		}
		pointer, at = pointer+4, at+uint64(len(variable))
	}
	return wasiOK
}

// wasiClockResolution says that clocks have milliseconds.
func wasiClockResolution(_ *call, mem api.Memory, p []uint64) uint32 {
	return put64(mem, p[1], uint64(time.Millisecond))
}

// The clocks of WASI.
const (
	clockRealtime = iota
	clockMonotonic
)

func (c *call) clock(id uint32) (ns int64, ok bool) {
	switch id {
	case clockRealtime:
		return c.now() * int64(time.Millisecond), true
	case clockMonotonic:
		return c.uptime.read(), true
	}
	return 0, false
}

func wasiClockTime(c *call, mem api.Memory, p []uint64) uint32 {
	ns, ok := c.clock(uint32(p[0]))
	if !ok {
		return wasiInvalid
	}
	return put64(mem, p[2], uint64(ns))
}

// wasiStat says that standard input, output and error are what a terminal is.
func wasiStat(c *call, mem api.Memory, p []uint64) uint32 {
	return wasiDescribe(c, mem, p, 0, 24)
}

func wasiFileStat(c *call, mem api.Memory, p []uint64) uint32 {
	return wasiDescribe(c, mem, p, 16, 64)
}

// wasiDescribe writes a description of size bytes, zero but for the type of file at a place.
func wasiDescribe(c *call, mem api.Memory, p []uint64, at, size uint32) uint32 {
	const characterDevice = 2
	b, ok := mem.Read(uint32(p[1]), size)
	switch {
	case standardOnly(c, mem, p) != wasiOK:
		return wasiBadFD
	case !ok:
		return wasiFault
	}
	clear(b)
	b[at] = characterDevice
	return wasiOK
}

// wasiRead is at the end of standard input at once.
func wasiRead(_ *call, mem api.Memory, p []uint64) uint32 {
	if uint32(p[0]) != 0 {
		return wasiBadFD
	}
	return put(mem, p[3], 0)
}

// wasiWrite takes what is written to standard output and standard error as log lines.
func wasiWrite(c *call, mem api.Memory, p []uint64) uint32 {
	to := map[uint32]*lineSplit{1: &c.out, 2: &c.err}[uint32(p[0])]
	if to == nil {
		return wasiBadFD
	}
	written := uint64(0)
	for i := range min(uint32(p[2]), maxVectors) {
		vector, ok := mem.ReadUint64Le(uint32(p[1]) + 8*i)
		text, there := mem.Read(uint32(vector), uint32(vector>>32))
		if !ok || !there {
			return wasiFault
		}
		c.tank.pay(int64(hostCallFuel/10 + len(text)/4))
		to.write(text)
		written += uint64(len(text))
	}
	return put(mem, p[3], written)
}

func wasiRandom(c *call, mem api.Memory, p []uint64) uint32 {
	b, ok := mem.Read(uint32(p[0]), uint32(p[1]))
	if !ok {
		return wasiFault
	}
	c.tank.pay(int64(len(b)))
	c.fill(b)
	return wasiOK
}

// wasiPoll is how modules sleep: the clock advances and nobody waits, as that would occupy an instance. What they wait for
// in files never comes.
func wasiPoll(c *call, mem api.Memory, p []uint64) uint32 {
	const subscriptionSize, eventSize = 48, 32
	n := uint32(p[2])
	if n == 0 || n > maxSubscriptions {
		return wasiInvalid
	}
	subscriptions, ok := mem.Read(uint32(p[0]), n*subscriptionSize)
	events, there := mem.Read(uint32(p[1]), n*eventSize)
	if !ok || !there {
		return wasiFault
	}
	for i := range n {
		s := [subscriptionSize]byte(subscriptions[i*subscriptionSize:])
		event := events[i*eventSize : (i+1)*eventSize]
		clear(event)
		copy(event, s[:8]) // the module's own number
		event[10] = s[8]   // what it waits for
		errno := uint32(wasiBadFD)
		if s[8] == 0 {
			errno = c.sleep(s[16:])
		}
		binary.LittleEndian.PutUint16(event[8:], uint16(errno))
	}
	return put(mem, p[3], uint64(n))
}

// sleep does what a subscription to a clock asks for: clock, time, precision, and whether the time is a duration.
func (c *call) sleep(s []byte) uint32 {
	id, until := binary.LittleEndian.Uint32(s), int64(binary.LittleEndian.Uint64(s[8:]))
	now, ok := c.clock(id)
	if !ok {
		return wasiInvalid
	}
	if absolute := s[24]&1 != 0; absolute {
		until -= now
	}
	c.uptime.elapsed += min(max(until, 0), int64(time.Hour))
	return wasiOK
}
