package meter

import (
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/validate"
)

// maxNameBytes bounds the names that are kept of one module.
const maxNameBytes = 4 << 20

// Names are the names of a module's functions, by their indexes in the rewritten module.
type Names map[uint32]string

// ReadNames returns the names in the name section of wasm, up to the first fault, and about how much memory they take. m is
// as in Rewrite.
func ReadNames(m *validate.Module, wasm []byte) (names Names, bytes int) {
	const entryBytes = 48
	sections, _ := split(wasm)
	r := sections[module.SectionCustom]
	if r == nil {
		return nil, 0
	}
	names = Names{}
	for r.Name(); r.Left() > 0; {
		id := r.Byte()
		part := r.Sized()
		if id != namesOfFunctions {
			continue
		}
		for range part.Count("names", len(m.Functions)) {
			index, name := part.U32(), part.Name()
			if part.Err() != nil || bytes >= maxNameBytes {
				break
			}
			names[(&rewriter{Module: m}).shifted(index)] = string(name)
			bytes += entryBytes + len(name)
		}
	}
	return names, bytes
}
