package pipeline

import (
	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/abi"
)

// StageTraits reports whether stage i reads values with its configuration, and whether it exports
// abi.ExportPlainOutputs.
func (p *Pipeline) StageTraits(i int) (readsValue, plainOutputs bool) {
	return p.stages[i].mask&abi.FieldValue != 0, p.stages[i].plainOutputs
}

// Key is a part of the path of a declared field.
type Key = members.Key

// DeclaredFields returns the paths of the fields that the module of stage i declares, if any.
func (p *Pipeline) DeclaredFields(i int) [][]Key {
	if p.stages[i].plan == nil {
		return nil
	}
	return p.stages[i].plan.Paths()
}
