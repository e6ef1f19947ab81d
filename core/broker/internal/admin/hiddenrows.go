package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/wasm/abi"
)

// A view that filters a table has no safe default. It does not know which rows a reader has, so it either sends a tombstone for
// every hidden row, which reveals the key, or leaves readers with rows that it no longer shows.

// checkHiddenRows completes c.HiddenRows from the stored view, and refuses a view that begins to filter a table without it.
func (svc *Transforms) checkHiddenRows(ctx context.Context, c *metadata.PutView) error {
	image := svc.Loader.Image()
	old := image.View(c.Name)
	if !svc.Meta.Image().Upgraded() {
		switch c.HiddenRows {
		case metadata.HiddenRowsTombstone:
			return refuseBeforeUpgrade("view "+c.Name, "hidden_rows=tombstone")
		case metadata.HiddenRowsOmit:
			c.HiddenRows = ""
		}
		return nil
	}
	if c.HiddenRows == "" && old != nil {
		c.HiddenRows = old.HiddenRows
	}
	resolved, err := image.ResolveStages(abi.PlaceView, c.Topic, c.Stages)
	if err != nil {
		return err
	}
	stages, err := svc.Topics.groupings(image).describe(ctx, resolved)
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(stages, describedStage.guardsKeys); at >= 0 && c.HiddenRows == metadata.HiddenRowsTombstone {
		return errcode.New(errcode.InvalidPipeline, "view %s: stage %d changes or masks keys, and the tombstone of a hidden row would have "+
			"the original key; set hidden_rows to omit, or use a derivation", c.Name, at).With("stage", at)
	}
	at := slices.IndexFunc(stages, describedStage.hides)
	if t := image.Topic(c.Topic); at < 0 || c.HiddenRows != "" || t == nil || !t.Compacted() {
		return nil
	}
	if old != nil { // one that cannot be loaded must remain replaceable
		if was, err := svc.Topics.groupings(image).describe(ctx, old.Stages); err != nil || slices.ContainsFunc(was, describedStage.hides) {
			return nil
		}
	}
	return errcode.New(errcode.InvalidPipeline, "view %s: %s", c.Name, mustChoose(at, c.Topic)).With("stage", at)
}

func mustChoose(stage int, table string) string {
	return fmt.Sprintf("stage %d can hide rows of table %s; set hidden_rows (--hidden-rows) to tombstone, so that readers delete a row "+
		"that becomes hidden but learn all keys, or to omit, so that they keep its last visible version", stage, table)
}

// UndecidedViews describes the stored views that filter a table without hidden_rows.
func (svc *Transforms) UndecidedViews(ctx context.Context) (all []api.FlowProblem) {
	image := svc.Meta.Image()
	for _, v := range image.Views() {
		if t := image.Topic(v.Topic); v.HiddenRows != "" || t == nil || !t.Compacted() || !image.Upgraded() {
			continue
		}
		stages, _ := svc.Topics.groupings(image).describe(ctx, v.Stages) // the view reports an unavailable module
		if at := slices.IndexFunc(stages, describedStage.hides); at >= 0 {
			all = append(all, api.FlowProblem{FlowNode: api.FlowNode{Kind: string(flow.View), Name: v.Name}, Detail: mustChoose(at, v.Topic)})
		}
	}
	return all
}

func refuseBeforeUpgrade(resource, setting string) error {
	return errcode.New(errcode.UnsupportedVersion, "%s: %s needs format version %d; finish the upgrade of the cluster first",
		resource, setting, metadata.KnownVersion)
}
