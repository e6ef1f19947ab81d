package transform

import (
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// StateNames returns the names under which the stateful stages keep their state, in order.
func (p *Pipeline) StateNames() []string {
	if p == nil || p.run == nil {
		return nil
	}
	return p.run.StateNames()
}

// OutputBound is pipeline.Pipeline.OutputBound. table may be nil.
func (p *Pipeline) OutputBound(table *state.Table) int64 {
	if p.run == nil || table == nil {
		return pipeline.Unbounded
	}
	return p.run.OutputBound(table)
}

// Fires is pipeline.Pipeline.Fires, for a pipeline that has StateNames.
func (p *Pipeline) Fires(table *state.Table, tick state.Tick) bool { return p.run.Fires(table, tick) }

// Advance is pipeline.Pipeline.Advance.
func (p *Pipeline) Advance(table *state.Table, watermark, present int64) bool {
	return p.run != nil && p.run.Advance(table, watermark, present)
}

// AdvanceStage is pipeline.Pipeline.AdvanceStage.
func (p *Pipeline) AdvanceStage(table *state.Table, index int, to int64) {
	if p.run != nil {
		p.run.AdvanceStage(table, index, to)
	}
}
