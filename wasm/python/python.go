// Package python turns a script into a module: CPython with its standard library, the script, and the files that are
// bundled with it.
//
// core is built by core/build.sh and is committed. sdk/python describes what a script sees.
package python

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/interpreter"
)

//go:embed core/core.wasm.gz
var compressedCore []byte

// library is the standard library, as files of core/files.c.
//
//go:embed core/library.bin
var library []byte

var openCore = sync.OnceValues(func() (*interpreter.Core, error) {
	r, err := gzip.NewReader(bytes.NewReader(compressedCore))
	if err != nil {
		return nil, err
	}
	wasm, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	return interpreter.Open(wasm)
})

const (
	// MaxScriptBytes is the size of the largest script.
	MaxScriptBytes = 4 << 20
	// MaxBundledBytes limits the sum of all other files.
	MaxBundledBytes = 48 << 20
	// Packages is the directory of installed packages, among the bundled files.
	Packages = ".packages"
)

// Module returns a module that runs a script. Errors in the script name it as file. The keys of bundled are paths with
// slashes, relative to the script's directory.
func Module(file string, script []byte, bundled map[string][]byte) ([]byte, error) {
	switch {
	case len(script) == 0:
		return nil, fmt.Errorf("%w: %s is empty", interpreter.ErrScript, file)
	case len(script) > MaxScriptBytes:
		return nil, fmt.Errorf("%w: %s has %d bytes, the limit is %d", interpreter.ErrScript, file, len(script), MaxScriptBytes)
	case bytes.IndexByte(script, 0) >= 0:
		return nil, fmt.Errorf("%w: %s contains a zero byte; save it as UTF-8", interpreter.ErrScript, file)
	}
	core, err := openCore()
	if err != nil {
		return nil, err
	}
	segment := append(make([]byte, segmentHeaderBytes), library...) // see core/files.c
	used := usedNames(script)
	for _, path := range slices.Sorted(maps.Keys(bundled)) {
		if !fs.ValidPath(path) || path == file {
			return nil, fmt.Errorf("%w: cannot bundle a file as %q", interpreter.ErrScript, path)
		}
		if strings.HasSuffix(path, ".py") {
			maps.Copy(used, usedNames(bundled[path]))
		}
		if segment = appendFile(segment, path, bundled[path]); len(segment) > len(library)+MaxBundledBytes {
			return nil, fmt.Errorf("%w: the files bundled with %s exceed %d bytes", interpreter.ErrScript, file, MaxBundledBytes)
		}
	}
	segment = appendFile(segment, file, script)
	standIns := interpreter.StandIns{}
	for bit, feature := range features {
		if used[feature.name] {
			segment[0] |= 1 << bit
		} else {
			maps.Copy(standIns, feature.standIns)
		}
	}
	binary.LittleEndian.PutUint32(segment[4:], uint32(len(segment)))
	return core.Module(segment, standIns), nil
}

const segmentHeaderBytes = 8

func appendFile(segment []byte, path string, content []byte) []byte {
	path = "/" + path + "\x00"
	for _, n := range []int{len(content), len(content), len(path)} {
		segment = binary.LittleEndian.AppendUint32(segment, uint32(n))
	}
	return append(append(segment, path...), content...)
}

// File returns the name of the script in a result of Module. It returns false for any other module.
func File(wasm []byte) (file string, ok bool) {
	segment, _ := interpreter.Segment(wasm)
	head := segment[:max(bytes.LastIndexByte(segment, 0), 0)]
	if !bytes.HasSuffix(head, []byte(".py")) {
		return "", false
	}
	return string(head[bytes.LastIndexByte(head, '/')+1:]), true
}

// features are the names in the module wasmill whose imports only the scripts that use them get. The order is that of the
// bits in core/files.h.
var features = []struct {
	name     string
	standIns interpreter.StandIns
}{
	{"principal", interpreter.StandIns{interpreter.Host(abi.ImportPrincipal): interpreter.WASI("args_sizes_get")}},
	{"table", interpreter.StandIns{interpreter.Host(abi.ImportTableGet): interpreter.WASI("path_readlink")}},
	{"state", interpreter.StandIns{
		interpreter.Host(abi.ImportStateGet):    interpreter.WASI("fd_read"),
		interpreter.Host(abi.ImportStatePut):    interpreter.WASI("fd_read"), // see core/host.h
		interpreter.Host(abi.ImportStateDelete): interpreter.Host(abi.ImportRandom),
		interpreter.Host(abi.ImportStateRange):  interpreter.WASI("path_readlink"),
		interpreter.Host(abi.ImportStateTime):   interpreter.Host(abi.ImportNow),
		interpreter.Host(abi.ImportTimerSet):    interpreter.Host(abi.ImportMetricAdd),
		interpreter.Host(abi.ImportTimerDelete): interpreter.Host(abi.ImportMetricAdd),
	}},
	{"paths", interpreter.StandIns{interpreter.Host(abi.ImportDeclareFields): interpreter.Host(abi.ImportRandom)}},
}
