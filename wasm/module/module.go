// Package module is the binary format of WebAssembly: how to read its numbers, sections and instructions,
// what can be wrong with them, and the description of a module that may be a transform.
//
// Packages above it: validate decides whether bytes are let in, meter rewrites them so that they pay for
// what they do. Both read through Reader, so that there is one understanding of the format.
package module

import "github.com/wasmill/wasmill/wasm/abi"

// Info describes a module that can be a transform.
type Info struct {
	ABI            string   // for example "wasmill-v1"
	Fields         abi.Mask // what it reads; all of them until the module has been compiled and asked
	Declaration    string   // of its fields, once it has been asked; see sdk/spec/fields-v1.md
	Exports        []string // functions, in the order of the binary
	Imports        []string // module.name, in the order of the binary
	SHA256         [32]byte
	Size           int    // bytes
	MemoryMinBytes uint64 // what an instance needs at the start
	HasInit        bool   // takes a configuration through wasmill_init_v1
	HasFields      bool
	UsesWASI       bool
}
