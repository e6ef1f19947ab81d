package client

import (
	"context"
	"fmt"
)

// SendSync is Send, and waits for the record's report. The error is that of a record that has failed, or CodeInvalidRecord for one
// that a pipeline has rejected. When ctx ends first, the record may still be written. Concurrent calls share batches; a lone
// caller waits for Linger each time, and should make that negative.
func (p *Producer) SendSync(ctx context.Context, r Record) (Report, error) {
	reported := make(chan Report, 1)
	err := p.Send(ctx, r, func(report Report) { reported <- report })
	if err == nil {
		select {
		case report := <-reported:
			if report.Outcome == Rejected {
				return report, invalidRecord(report.Rejected.Message)
			}
			return report, report.Err
		case <-ctx.Done():
			err = fmt.Errorf("send to %s: %w", p.o.Topic, context.Cause(ctx))
		}
	}
	return Report{Topic: p.o.Topic, Outcome: Failed, Offset: -1, Err: err}, err
}
