package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// noteReturn adds a stage to the kept states if it takes the state of a removed one. That state lacks the records since the
// removal, and any stage around it may have changed meanwhile.
func (s *changeset) noteReturn(n flow.Node, stage metadata.Stage) {
	if slices.ContainsFunc(s.before.Derivation(n.Name).Removed, func(r metadata.RemovedStage) bool { return r.StateName == stage.StateName }) {
		s.kept = append(s.kept, keptState{derivation: n, stage: stage, cause: n, returns: true})
	}
}

func (w *switchover) refuseReturn(ctx context.Context, k keptState) error {
	return w.blocked(ctx, k.derivation, fmt.Sprintf("would continue the state of the removed stage %q, which lacks the records "+
		"since then: give the stage a new id, and replay the derivation to compute its state again", k.stage.ID), "")
}
