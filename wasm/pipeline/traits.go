package pipeline

import "github.com/wasmill/wasmill/wasm/abi"

// StageTraits reports whether stage i reads values with its configuration, and whether it exports
// abi.ExportPlainOutputs.
func (p *Pipeline) StageTraits(i int) (readsValue, plainOutputs bool) {
	return p.stages[i].mask&abi.FieldValue != 0, p.stages[i].plainOutputs
}
