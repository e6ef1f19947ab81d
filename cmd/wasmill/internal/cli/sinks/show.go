package sinks

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/connectors"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
)

var kind = connectors.Kind[api.SinkSpec, api.SinkStatus]{
	Kind: api.KindSink, Example: "billing", Loss: "its position, unless that is kept with a table",
	Columns: table.Row{"topic", "destination", "lag", "delivered", "dead-lettered"}, Row: row, Show: show,
}

func row(s *api.Sink) table.Row {
	cells := table.Row{display.OrDash(strings.Join(s.Reads, ", ")), "-", "-", "-", "-"}
	if s.Spec != nil {
		cells[1] = display.Clip(display.Plain(destination(s.Spec)))
	}
	if s.Status != nil {
		cells[2], cells[3], cells[4] = display.Count(s.Status.Lag), display.Count(s.Status.Delivered), display.Count(s.Status.DeadLettered)
	}
	return cells
}

func destination(spec *api.SinkSpec) string { return display.OrDash(settings.Summarize(spec)) }

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// responseRules lists the settings that change the effect of a response.
func responseRules(to *api.HTTPDestination) string {
	var rules []string
	add := func(label string, values ...string) {
		if text := strings.Join(values, ", "); text != "" {
			rules = append(rules, label+" "+text)
		}
	}
	add("accept", to.AcceptStatuses...)
	add("accept if", to.AcceptIf)
	add("retry", to.RetryStatuses...)
	add("refuse", to.RefuseStatuses...)
	if to.MaxAttempts > 0 {
		add("attempt limit", fmt.Sprint(to.MaxAttempts))
	}
	return strings.Join(rules, "; ")
}

// showRequest prints the optional settings of an HTTP request.
func showRequest(line func(label, text string), to *api.HTTPDestination) {
	for _, setting := range [][2]string{{"Method", to.Method}, {"Path", to.Path}, {"Rate limit", to.RateLimit}} {
		if setting[1] != "" {
			line(setting[0], setting[1])
		}
	}
	if o := to.OAuth; o != nil {
		line("OAuth", "client "+o.ClientID+" at "+o.TokenURL)
	}
}

func show(w io.Writer, s *api.Sink) error {
	line := func(label, text string) { fmt.Fprintf(w, "%-12s%s\n", label, display.Plain(text)) }
	if spec := s.Spec; spec != nil {
		line("Topic", fmt.Sprintf("%s, from %s", spec.Topic, spec.StartFrom))
		line("To", destination(spec))
		if spec.Iceberg != nil {
			showIceberg(line, spec, cmp.Or(s.Status, new(api.SinkStatus)))
		}
		if spec.Postgres != nil {
			showPostgres(line, spec.Postgres, cmp.Or(s.Status, new(api.SinkStatus)))
		}
		if spec.Concurrency != 0 {
			line("Requests", fmt.Sprintf("concurrency %d, batch size %d, order %s, timeout %s",
				spec.Concurrency, spec.BatchSize, spec.Order, milliseconds(spec.TimeoutMS)))
		}
		if to := spec.HTTP; to != nil {
			showRequest(line, to)
			line("Format", string(to.Format))
			line("Signed with", cmp.Or(strings.Join(to.SigningSecrets, ", "), "(unsigned)"))
			line("Replies", cmp.Or(to.ReplyTopic, "(not stored)"))
			if rules := responseRules(to); rules != "" {
				line("Responses", rules)
			}
		}
		line("Refusals", cmp.Or(spec.DeadLetterTopic, "(halt the sink)"))
	}
	if s.Status == nil {
		return nil
	}
	fmt.Fprintln(w)
	t := display.NewTable(table.Row{"partition", "next", "lag", "delivered", "filtered", "dead-lettered", "skipped", "status"}, 1, 2, 3, 4, 5, 6, 7)
	for _, p := range s.Status.Partitions {
		t.AppendRow(table.Row{
			p.Partition, p.NextOffset, display.Count(p.Lag), display.Count(p.Delivered), display.Count(p.Filtered),
			display.Count(p.DeadLettered), display.Count(p.Skipped), display.OrOK(p.Error),
		})
	}
	return display.Render(w, t)
}
