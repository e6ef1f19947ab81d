// Package compile turns a module into machine code in a process of its own, which the system holds to limits.
//
// WebAssembly compilers are not made for hostile input: a small file can keep one busy for minutes or have it
// allocate gigabytes, and it does not look at a context meanwhile. So a broker starts its own program again for
// each compilation. That process fills a directory with machine code, from where the broker loads it:
//
//	broker  Process.Fill   starts PROGRAM compile-module, writes the module to its standard input
//	child   Child          limits itself, compiles, writes the code into the directory, ends
//
// Both sides are one program, so that they agree on what the code looks like.
package compile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/tetratelabs/wazero"
	"golang.org/x/sys/cpu"
)

// Why a module was not compiled. Other errors are the system's and not the module's.
var (
	ErrRefused = errors.New("the compiler refuses the module")
	ErrLimit   = errors.New("the module exceeds the compilation limits")
)

// Limits of one compilation. A field that is zero takes its value of DefaultLimits.
type Limits struct {
	CPU         time.Duration `json:"cpu"`          // whole seconds of processor time
	Wait        time.Duration `json:"wait"`         // until the process is killed, however little it ran: for one that hangs
	MemoryBytes int64         `json:"memory_bytes"` // address space, beyond what the program has at its start
	CodeBytes   int64         `json:"code_bytes"`   // the file with the machine code

	// ResidentBytes limits the memory in use, which is what a cgroup counts. The default is MemoryBytes.
	ResidentBytes int64 `json:"resident_bytes"`
}

// DefaultLimits let every module of the default size pass that a toolchain makes, also where the processors are busy.
func DefaultLimits() Limits {
	return Limits{CPU: 2 * time.Minute, Wait: time.Hour, MemoryBytes: 3 << 30, CodeBytes: 512 << 20}
}

func (l Limits) withDefaults() Limits {
	d := DefaultLimits()
	return Limits{
		CPU: cmp.Or(l.CPU, d.CPU), Wait: cmp.Or(l.Wait, d.Wait),
		MemoryBytes: cmp.Or(l.MemoryBytes, d.MemoryBytes), CodeBytes: cmp.Or(l.CodeBytes, d.CodeBytes),
		ResidentBytes: cmp.Or(l.ResidentBytes, l.MemoryBytes, d.MemoryBytes),
	}
}

// Config is how modules are compiled, here and in the child. It does not limit memory: the engine's allocator does, and
// can then report that a module has reached the limit.
func Config() wazero.RuntimeConfig {
	return withSharedCache(wazero.NewRuntimeConfigCompiler().WithDebugInfoEnabled(false))
}

// Key names the machine code of a module: another compiler, or another kind of processor, has another key.
func Key(wasm []byte) string {
	h := sha256.New()
	h.Write(target())
	h.Write(wasm)
	return hex.EncodeToString(h.Sum(nil)[:16])
}

var target = sync.OnceValue(func() []byte {
	version := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if dep.Path == "github.com/tetratelabs/wazero" {
				version = dep.Version
			}
		}
	}
	return fmt.Appendf(nil, "%s %s %s %+v %+v\n", version, runtime.GOOS, runtime.GOARCH, cpu.X86, cpu.ARM64)
})
