package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/transforms"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/health"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// problem is an api.ResourceProblem as status prints it.
type problem struct {
	What   string    `json:"what"` // broker, partition, derivation ...
	Name   string    `json:"name"`
	Error  string    `json:"error"`
	Remedy string    `json:"remedy,omitempty"`
	Since  time.Time `json:"since,omitzero"`
}

// addProblems adds the problems of some kinds, or of all.
func (h *Health) addProblems(ctx context.Context, c *client.Client, kinds ...api.ProblemKind) error {
	all, err := c.Problems(ctx, kinds...)
	if client.IsCode(err, errcode.NotFound) { // in a rolling upgrade, the broker can predate the list
		all, err = health.Examine(ctx, h.source(c), kinds...)
	}
	h.Problems = []problem{}
	for _, p := range all {
		name := strings.TrimSuffix(p.Name+", "+p.Part, ", ")
		h.Problems = append(h.Problems, problem{strings.ReplaceAll(string(p.Kind), "_", " "), name, p.Cause, p.Remedy, p.Since})
	}
	return err
}

// source lets this program apply the rules itself.
func (h *Health) source(c *client.Client) health.Source {
	return health.Source{
		Broker: h.Server, Ready: c.Ready, Topics: c.Topics, Topic: c.Topic, Derivations: c.Derivations, Views: c.Views, Queues: c.Queues,
		Cluster:    func(context.Context) (*api.Cluster, error) { return h.cluster, nil },
		Encryption: func(context.Context) (*api.SecretEncryption, error) { return h.Secrets, nil },
		Pipelines:  func(ctx context.Context) ([]api.Pipeline, error) { return transforms.Pipelines(ctx, c) },
		Mistakes:   ifServed(client.Deployments{Client: c}.Problems),
		Tables:     ifServed(c.Tables().List),
		Connectors: ifServed(client.AnyConnectors{Client: c}.List),
	}
}

// ifServed makes a list empty if the broker predates it.
func ifServed[T any](list func(context.Context) ([]T, error)) func(context.Context) ([]T, error) {
	return func(ctx context.Context) ([]T, error) {
		all, err := list(ctx)
		if client.IsCode(err, errcode.NotFound) {
			return nil, nil
		}
		return all, err
	}
}

func showProblems(w io.Writer, problems []problem) error {
	if len(problems) == 0 {
		_, err := fmt.Fprintln(w, "Problems     none")
		return err
	}
	fmt.Fprintln(w)
	t := display.NewTable(table.Row{"problem with", "name", "error"})
	for _, p := range problems {
		t.AppendRow(table.Row{p.What, p.Name, display.Plain(p.Error)})
		if !p.Since.IsZero() {
			t.AppendRow(table.Row{"", "", "Since " + display.When(p.Since) + "."})
		}
		if p.Remedy != "" {
			t.AppendRow(table.Row{"", "", display.Plain(p.Remedy)})
		}
	}
	return display.Render(w, t)
}
