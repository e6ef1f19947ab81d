package health

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// checkConnectors reports links, sinks and sources that fail, have halted or have a warning. A pause is no problem.
func (r *report) checkConnectors(ctx context.Context, s Source) error {
	all, err := s.Connectors(ctx)
	for _, c := range all {
		p := problem{Kind: api.ProblemKind(c.Kind), Name: c.Name, Version: c.Version}
		if c.Kind == api.KindSink && len(c.Reads) > 0 {
			p.Topic = c.Reads[0]
		}
		if c.State == api.ConnectorFailing || c.State == api.ConnectorHalted {
			r.examineFault(p, c)
		}
		for _, warning := range c.Warnings {
			r.warn(p, warning, "")
		}
	}
	return err
}

func (r *report) examineFault(p problem, c api.AnyConnector) {
	p.Condition, p.Cause, p.Since, p.Record = api.ProblemCondition(c.State), c.LastError, c.ProblemSince, failingRecord(c)
	switch {
	case c.CreatorDenied:
		p.Remedy = fmt.Sprintf("'wasmill %s resume %s --take-over' runs it with your permissions.", c.Kind, c.Name)
		p.Actions = []api.ProblemAction{api.ActionTakeOver}
	case c.State == api.ConnectorHalted:
		p.Remedy = fmt.Sprintf("It is halted. Correct the cause and run 'wasmill %s resume %s'.", c.Kind, c.Name)
		p.Actions = []api.ProblemAction{api.ActionResume}
	default:
		p.Remedy = fmt.Sprintf("It recovers when the cause is gone. See 'wasmill %s get %s'.", c.Kind, c.Name)
	}
	if spec, known := sinkSpec(c); p.Record != nil && !c.CreatorDenied && known && spec.Iceberg == nil { // that commits whole files
		p.Actions = append([]api.ProblemAction{api.ActionSkip}, p.Actions...)
		if c.State == api.ConnectorFailing { // the text of a halt has the command
			p.Remedy += fmt.Sprintf(" 'wasmill sink skip %s --partition %d --offset %d' gives up the record.", c.Name, p.Record.Partition, p.Record.Offset)
			if spec.HTTP != nil {
				p.Remedy += " To give up all records that get an HTTP status, add it to --refuse-status."
			}
		}
	}
	r.add(p)
}

// failingRecord returns the record that the error of a sink begins with, or nil. It reads the text, because the metadata
// keeps nothing else of a halt. A position later in the text could come from the destination.
func failingRecord(c api.AnyConnector) *api.RecordPosition {
	var at api.RecordPosition
	_, err := fmt.Sscanf(strings.TrimPrefix(c.LastError, "delivery: "), "partition %d, offset %d:", &at.Partition, &at.Offset)
	if err != nil || c.Kind != api.KindSink {
		return nil
	}
	return &at
}

func sinkSpec(c api.AnyConnector) (spec api.SinkSpec, known bool) {
	known = c.Spec != nil && json.Unmarshal(*c.Spec, &spec) == nil
	return spec, known
}
