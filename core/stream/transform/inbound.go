package transform

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// InboundVersion returns the version of a write pipeline that applies to records from other pipelines, and 0 for any
// other pipeline.
func (p *Pipeline) InboundVersion() uint64 {
	if p == nil || !p.allWrites {
		return 0
	}
	return p.version
}

// CheckRoute refuses a route by which a record would enter the topic of a pipeline for all writes without its later stages.
func (p *Pipeline) CheckRoute(l *pipeline.Leaving) error {
	if p.allWrites && l.Topic == p.output && !l.Last {
		return fmt.Errorf("route: a record that is routed to a partition of its own topic %q would skip the later stages; "+
			"make this stage the last one", l.Topic)
	}
	return nil
}

// NoteBypass counts records that were written to the pipeline's topic without passing it, and logs the first.
func (p *Pipeline) NoteBypass(records int) {
	if p != nil && p.bypassed.Add(int64(records)) == int64(records) && p.loader != nil {
		p.loader.Logger.Warn("records from other topics bypass a write pipeline; set all_writes to apply it to them",
			"topic", p.output, "version", p.version)
	}
}

// Bypassed returns the count of NoteBypass.
func (p *Pipeline) Bypassed() int64 {
	if p == nil {
		return 0
	}
	return p.bypassed.Load()
}

// Receive runs the output of another pipeline through p, the write pipeline of the output's topic. The result routes
// only dead letters.
func (w *Rewriter) Receive(ctx context.Context, p *Pipeline, o Output, topics Topics) (Rewritten, error) {
	if slices.ContainsFunc(o.Batches, func(b Batch) bool { return len(b.Data) > o.Topic.MaxMessageBytes }) {
		o.Topic.MaxMessageBytes = limits.MaxBatchBytes // a dead letter that is exempt from the limit stays so
	}
	return w.Rewrite(ctx, Unit{Pipeline: p, Topic: o.Topic, Number: o.Number, Batches: o.Batches, Topics: topics, inbound: true})
}

// leaveInbound refuses a second route, which could not be written exactly once. It also keeps the counts that bound
// cycles. A dead letter counts as a hop, because a derivation may bring it back.
func leaveInbound(l *pipeline.Leaving, source *record.Record) error {
	if l.Topic != "" && !l.DeadLetter {
		return fmt.Errorf("route: a record from another topic cannot be routed again, to %q; route it in the first "+
			"pipeline, or with a derivation", l.Topic)
	}
	hops := hopcount.Routes.Get(source)
	if l.DeadLetter {
		if hops++; hops > hopcount.Max {
			return fmt.Errorf("the record has been passed between topics %d times (header %s); break the cycle",
				hopcount.Max, hopcount.Routes)
		}
	}
	hopcount.Routes.Set(l.Record, hops)
	hopcount.DeadLetters.Copy(l.Record, source)
	return nil
}
