package module

import (
	"bytes"
	"fmt"
)

// Sections by their numbers in the binary.
const (
	SectionCustom    = 0
	SectionType      = 1
	SectionImport    = 2
	SectionFunction  = 3
	SectionTable     = 4
	SectionMemory    = 5
	SectionGlobal    = 6
	SectionExport    = 7
	SectionStart     = 8
	SectionElement   = 9
	SectionCode      = 10
	SectionData      = 11
	SectionDataCount = 12
	SectionTag       = 13 // of exceptions, which are not supported
)

var sectionNames = [...]string{
	"custom", "type", "import", "function", "table", "memory", "global", "export", "start", "element", "code",
	"data", "data count",
}

// SectionName names a section for errors.
func SectionName(id byte) string {
	if int(id) < len(sectionNames) {
		return sectionNames[id] + " section"
	}
	return fmt.Sprintf("section %d", id)
}

// Kinds of imports and exports.
const (
	KindFunction = 0
	KindTable    = 1
	KindMemory   = 2
	KindGlobal   = 3
	KindTag      = 4 // of exceptions, which are not supported
)

// FormFunction begins every type that is supported.
const FormFunction = 0x60

// PreambleSize is the length of what every module begins with.
const PreambleSize = 8

// Open checks how wasm begins and returns a reader of its sections: a byte that says which, and then what
// Sized reads.
func Open(wasm []byte) (*Reader, error) {
	preamble := []byte("\x00asm\x01\x00\x00\x00")
	switch {
	case len(wasm) == 0:
		return nil, fmt.Errorf("%w: the upload is empty; send the bytes of a .wasm file", ErrNotWasm)
	case !bytes.HasPrefix(wasm, preamble[:min(len(wasm), 4)]):
		return nil, fmt.Errorf("%w: it begins with % x instead of 00 61 73 6d; send the binary .wasm file, not its text or source", ErrNotWasm, wasm[:min(len(wasm), 4)])
	case len(wasm) < PreambleSize:
		return nil, fmt.Errorf("%w: the upload of %d bytes is shorter than the 8-byte module header; upload the file again", ErrTruncated, len(wasm))
	case wasm[6] == 1 && wasm[7] == 0:
		return nil, fmt.Errorf("%w: this is a WebAssembly component; build a core module, for example Go with GOOS=wasip1 -buildmode=c-shared, Rust for wasm32-unknown-unknown or wasm32-wasip1, C with --target=wasm32", ErrComponent)
	case !bytes.HasPrefix(wasm, preamble):
		return nil, fmt.Errorf("%w: version % x, only version 1 is supported", ErrNotWasm, wasm[4:8])
	}
	return NewReader(wasm[PreambleSize:], PreambleSize), nil
}

// WithoutCustom returns a valid module without its custom sections. They hold names and debug information,
// which compilers parse although they do not need them.
func WithoutCustom(wasm []byte) []byte {
	out := append(make([]byte, 0, len(wasm)), wasm[:PreambleSize]...)
	for r := NewReader(wasm[PreambleSize:], PreambleSize); r.Left() > 0; {
		begin := r.Offset()
		id := r.Byte()
		if r.Sized(); id != SectionCustom {
			out = append(out, wasm[begin:r.Offset()]...)
		}
	}
	return out
}
