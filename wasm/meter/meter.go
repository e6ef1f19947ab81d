// Package meter rewrites modules so that they pay for what they do. Compiled WebAssembly runs until it
// returns: nothing can interrupt a loop, not even Go's scheduler. A rewritten module counts its fuel down
// in a global and, when it has run out, calls the host, which is the one place where a deadline can be
// looked at, the goroutine preempted, and the module ended.
//
// The contract with the host:
//
//   - The module imports ImportModule.ImportFuelOut, (fuel i64) -> i64. It is called with what is left,
//     which is below 0: the rest is debt, from a large memory.fill for example. It returns what the module
//     goes on with, about Slice, or panics, which ends the call with an error.
//   - The module exports ExportFuel, a mutable i64 global, 0 at first. Between calls the host may read and set
//     it.
//   - What would run at the instantiation, the start function, is exported as ExportStart instead: the host calls
//     it before anything else, like any other function.
//   - One unit is about one instruction; a million of them take 0.1 to 1 ms.
package meter

import (
	"fmt"

	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/validate"
)

// What a rewritten module has in addition. Modules that use these names themselves are refused.
const (
	ImportModule  = "wasmill_meter"
	ImportFuelOut = "fuel_out"
	ExportFuel    = "wasmill_fuel"
	ExportStart   = "wasmill_start"
)

// Slice is a good amount for a host to give at a time: asking once per slice costs nothing that can be measured, and
// deadlines are looked at every fraction of a millisecond.
const Slice = 100_000

// rewriter copies a module and changes it on the way.
type rewriter struct {
	*validate.Module
	output
	start  *module.Reader // the section; nil without one
	body   body
	fuel   uint32 // local of the function that is being copied, i64
	length uint32 // another one, i32
}

// Rewrite returns a module that does what wasm does and pays for it. m is what validate.Read has found in wasm, which may have
// lost custom sections since: a rewriter must understand every byte. wasm is left as it is.
//
// Custom sections are kept, in front of the code, and names, at the end, follow their functions. What speaks of
// byte offsets in the code (debug information, relocations) would be wrong and is left out.
func Rewrite(m *validate.Module, wasm []byte) ([]byte, error) {
	if err := checkReserved(m); err != nil {
		return nil, err
	}
	w := &rewriter{Module: m, output: output{b: make([]byte, 0, len(wasm)+len(wasm)/2)}}
	w.b = append(w.b, wasm[:module.PreambleSize]...)
	sections, custom := split(wasm)
	w.start = sections[module.SectionStart]
	for _, id := range sectionOrder {
		if id == module.SectionCode {
			for _, s := range custom {
				w.custom(s)
			}
		}
		if s := sections[id]; s != nil {
			w.section(id, s)
		}
	}
	w.names(sections[module.SectionCustom])
	return w.b, nil
}

func checkReserved(m *validate.Module) error {
	for _, i := range m.Imports {
		if i.Module == ImportModule {
			return fmt.Errorf("%w: import %s.%s; modules named %s are reserved for the broker", module.ErrReserved, i.Module, i.Name, ImportModule)
		}
	}
	for _, e := range m.Exports {
		if e.Name == ExportFuel || e.Name == ExportStart {
			return fmt.Errorf("%w: export %s is reserved for the broker; rename it", module.ErrReserved, e.Name)
		}
	}
	return nil
}

var sectionOrder = []byte{
	module.SectionType, module.SectionImport, module.SectionFunction, module.SectionTable, module.SectionMemory,
	module.SectionGlobal, module.SectionExport, module.SectionElement, module.SectionDataCount,
	module.SectionCode, module.SectionData,
}

// split finds the sections of a valid module. Those that get an entry are never missing, and that of names
// stands for all custom ones among sections.
func split(wasm []byte) (sections [module.SectionDataCount + 1]*module.Reader, custom []*module.Reader) {
	for _, id := range []byte{module.SectionType, module.SectionImport, module.SectionFunction, module.SectionGlobal, module.SectionExport, module.SectionCode} {
		sections[id] = module.NewReader([]byte{0}, 0)
	}
	for r := module.NewReader(wasm[module.PreambleSize:], module.PreambleSize); r.Left() > 0; {
		id := r.Byte()
		s := r.Sized()
		if id == module.SectionCustom && string(s.Peek().Name()) != "name" {
			custom = append(custom, s)
		} else if sections[id] == nil || id != module.SectionCustom {
			sections[id] = s
		}
	}
	return sections, custom
}
