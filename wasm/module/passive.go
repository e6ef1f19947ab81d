package module

import (
	"bytes"
	"slices"
)

// CutPassive empties the last data segment of a valid module if that is passive, and returns a copy of its content. Other
// modules are returned unchanged, with nil.
func CutPassive(wasm []byte) (rest, content []byte) {
	for r := NewReader(wasm[PreambleSize:], PreambleSize); r.Left() > 0; {
		begin := r.Offset()
		id, s := r.Byte(), r.Sized()
		if id != SectionData {
			continue
		}
		first := s.Offset()
		for left := s.U32(); left > 0; left-- {
			passive := readSegmentMode(s)
			size := s.Offset()
			if data := s.Sized().Rest(); passive && left == 1 && len(data) > 0 {
				header := AppendU32([]byte{SectionData}, uint32(size-first+1))
				return slices.Concat(wasm[:begin], header, wasm[first:size], []byte{0}, wasm[r.Offset():]), bytes.Clone(data)
			}
		}
	}
	return wasm, nil
}

// readSegmentMode reads what precedes the content of a data segment.
func readSegmentMode(r *Reader) (passive bool) {
	const passiveForm, withMemoryIndex = 1, 2
	switch r.U32() {
	case passiveForm:
		return true
	case withMemoryIndex:
		r.U32()
	}
	var address Instruction
	for r.Next(&address); address.Op != OpEnd && r.Err() == nil; {
		r.Next(&address)
	}
	return false
}
