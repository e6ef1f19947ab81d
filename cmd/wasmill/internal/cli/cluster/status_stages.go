package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/transforms"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// examineTransforms looks for derivations, views and pipelines that cannot run, fail on everything or discard records.
func (h *Health) examineTransforms(ctx context.Context, c *client.Client, derivations []client.Derivation) error {
	for _, d := range derivations {
		h.examineDerivation(d)
		h.examineLate(ctx, c, d)
	}
	views, err := c.Views(ctx)
	if err != nil {
		return err
	}
	for _, v := range views {
		h.examineStages("view", v.Name, v.Error, v.Failures)
		h.examineStop(v)
		h.examineAccount("view", v.Name, v.Account)
	}
	if err := h.examineTables(ctx, c); err != nil {
		return err
	}
	mistakes, err := client.Deployments{Client: c}.Problems(ctx)
	if err != nil && !client.IsCode(err, errcode.NotFound) { // the broker predates the graph
		return err
	}
	for _, p := range mistakes {
		h.add(p.Kind, p.Name, p.Detail)
	}
	all, err := transforms.Pipelines(ctx, c)
	for _, p := range all {
		h.examineStages("pipeline", p.Topic, p.Error, p.Failures)
		h.examineAccount("pipeline", p.Topic, p.Account)
	}
	return err
}

// examineTables looks for copies of lookup tables that stages cannot read. Loading is no problem unless it fails.
func (h *Health) examineTables(ctx context.Context, c *client.Client) error {
	tables, err := c.Tables().List(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates tables
		return nil
	}
	for _, t := range tables {
		for _, held := range t.Copies {
			if held.Error != "" && held.State != api.TableUnknown { // an unreachable broker is reported already
				h.add("table", t.Name+", broker "+held.Broker, held.Error)
			}
		}
	}
	return err
}

func (h *Health) examineDerivation(d client.Derivation) {
	if d.PauseReason != "" {
		remedy := "The derivation has paused itself. Change its stages, or fix the cause and run 'wasmill derive resume " + d.Name + "'."
		if r := d.PausedRecord; r != nil {
			remedy += fmt.Sprintf(" 'wasmill derive skip %s --partition %d --offset %d' discards the record; add --dead-letter-topic to keep it.",
				strings.TrimSuffix(d.Name+" --topic "+r.Topic, " --topic "), r.Partition, r.Offset)
		}
		h.Problems = append(h.Problems, problem{What: "derivation", Name: d.Name, Error: d.PauseReason, Since: d.UpdatedAt, Remedy: remedy})
	}
	if d.SplitGroups {
		h.Problems = append(h.Problems, problem{
			What: "derivation", Name: d.Name, Error: strings.Join(d.Warnings, "; "),
			Remedy: "'wasmill derive replay " + d.Name + "' deletes its state and processes topic " + d.Topic + " again.",
		})
	}
	for _, p := range d.Progress {
		if p.Error != "" && p.Error != d.PauseReason { // every partition repeats the reason of the pause
			found := problem{What: "derivation", Name: d.Name, Error: p.Error, Since: d.FailingSince}
			if p.Partition >= 0 {
				found.Name += ", " + api.PartitionName(p.Topic, p.Partition)
			} else if slices.Contains(h.Problems, found) { // each input reports a load error
				continue
			}
			h.Problems = append(h.Problems, found)
		}
	}
	h.examineStages("derivation", d.Name, "", d.Failures)
	h.examineAccount("derivation", d.Name, d.Account)
}

func (h *Health) examineStages(what, name, loadError string, failures []client.StageFailures) {
	if loadError != "" {
		h.add(what, name, loadError)
	} else if failing := transforms.FailingStage(failures); failing != "" {
		open := failures[slices.IndexFunc(failures, func(f client.StageFailures) bool { return f.BreakerOpen })]
		h.Problems = append(h.Problems, problem{What: what, Name: name, Error: failing, Since: open.BreakerOpenSince})
	}
}

func (h *Health) examineAccount(what, name string, a *client.Account) {
	if a != nil && a.Lookups != nil && a.Lookups.Problem != "" {
		const remedy = `fill its table, or correct the stage's "key"; "wasmill consume TABLE --format '%k\n'" prints the keys of the rows`
		h.Problems = append(h.Problems, problem{What: what, Name: name, Error: a.Lookups.Problem, Remedy: remedy})
	}
	if a == nil || a.Problem == "" {
		return
	}
	text := a.Problem
	if reason := a.Discarded.LastReason; reason != "" {
		text += ": " + reason
	}
	h.Problems = append(h.Problems, problem{What: what, Name: name, Error: text, Since: a.ProblemSince, Remedy: discardRemedy(what, name, a)})
}
