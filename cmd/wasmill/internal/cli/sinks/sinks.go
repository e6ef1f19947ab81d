// Package sinks implements the commands that deliver topics to HTTP endpoints, Kafka clusters and Iceberg tables.
package sinks

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Commands returns the top-level commands of this package.
func Commands(e *env.Env) []*cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "sink",
		Short: "Deliver topics to HTTP endpoints, Kafka clusters and Iceberg tables",
		Long: `Deliver topics to HTTP endpoints, Kafka clusters and Iceberg tables. A sink sends each record of a
topic or view at least once, and to an Iceberg table exactly once. The brokers must allow its
addresses with --allow-outbound.`,
		Example: "  wasmill sink list",
	})
	cmd.AddCommand(createCommand(e), alterCommand(e))
	cmd.AddCommand(kind.Commands(e)...)
	return []*cobra.Command{cmd}
}

func createCommand(e *env.Env) *cobra.Command {
	var s settings
	var topic, start string
	var paused bool
	cmd := &cobra.Command{
		Use:     "create SINK",
		Aliases: []string{"set"},
		Short:   "Create a sink, or replace all its settings",
		Long: `Create a sink, or replace all its settings. An existing sink keeps its position. The sink runs with your
permissions.`,
		Example: `  wasmill sink create billing --topic orders --url https://billing.example.com/orders --signing-secret billing-key
  wasmill sink create export --topic orders --kafka kafka-1:9092 --remote-topic orders-copy
  wasmill sink create lake --topic orders --iceberg https://catalog.example.com --table shop.orders`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: e.Arguments(kind.Names),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			spec := api.SinkSpec{Topic: topic}
			switch {
			case topic == "":
				return exit.Usagef(cmd, "specify the topic or view with --topic")
			case s.http.URL != "":
				spec.HTTP = new(api.HTTPDestination)
			case s.iceberg.Catalog != "" && s.iceberg.Table != "":
				spec.Iceberg = new(api.IcebergDestination)
			case len(s.kafka.Connection.Brokers) == 0 || s.kafka.Topic == "":
				return exit.Usagef(cmd, "specify the destination with --url, with --kafka and --remote-topic, or with --iceberg and --table")
			default:
				spec.Kafka = new(api.KafkaDestination)
			}
			if start != "" {
				if spec.StartFrom, err = cmdline.ParsePlace(start, time.Now()); err != nil {
					return exit.Usagef(cmd, "--start-from: %w", err)
				}
			}
			if err := s.apply(cmd, &spec); err != nil {
				return err
			}
			return e.WithClient(func(c *client.Client) (err error) {
				var stored *api.Sink
				if paused {
					stored, err = client.Sinks{Client: c}.Connectors().CreatePaused(cmd.Context(), given[0], spec)
				} else {
					stored, err = client.Sinks{Client: c}.Connectors().Put(cmd.Context(), given[0], spec)
				}
				if err != nil {
					return err
				}
				if start != "" && !strings.HasPrefix(start, "-") && stored.Spec != nil && stored.Spec.StartFrom != spec.StartFrom {
					e.Warn("sink %s keeps its position; to restart it, %s", stored.Name, restartAdvice(spec))
				}
				return kind.Output(e, stored)
			})
		},
	}
	fl := cmd.Flags()
	fl.StringVarP(&topic, "topic", "t", "", "topic or view to deliver")
	fl.StringVar(&start, "start-from", "", "earliest (default), latest, an offset, a time, or a relative time (-1h); applies only at creation")
	fl.BoolVar(&paused, "paused", false, "create a new sink that sends nothing until it is resumed")
	s.register(cmd, e)
	completion.Flag(cmd, "topic", e.Names(completion.Topics, completion.Views))
	completion.Values(cmd, "start-from", client.Earliest, client.Latest)
	return cmd
}

func restartAdvice(spec api.SinkSpec) string {
	if spec.Iceberg != nil {
		return "delete it and create it again with a new table"
	}
	return "delete it and create it again"
}

func alterCommand(e *env.Env) *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "alter SINK",
		Short: "Change some settings of a sink",
		Long: `Change some settings of a sink. A repeatable flag replaces its whole list, and an empty value
removes a setting. The sink keeps its position, and runs with your permissions from now on.`,
		Example:           "  wasmill sink alter billing --concurrency 64",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: e.Arguments(kind.Names),
		RunE: func(cmd *cobra.Command, given []string) error {
			return e.WithClient(func(c *client.Client) error {
				found, err := client.Sinks{Client: c}.Connectors().Describe(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				if found.Spec == nil || found.Spec.HTTP == nil && found.Spec.Kafka == nil && found.Spec.Iceberg == nil {
					return fmt.Errorf("cannot read the definition of sink %s; it needs the permission describe_configs", found.Name)
				}
				if err := s.apply(cmd, found.Spec); err != nil {
					return err
				}
				stored, err := client.Sinks{Client: c}.Connectors().Put(cmd.Context(), found.Name, *found.Spec, client.IfVersion(found.Version))
				if err != nil {
					return err
				}
				return kind.Output(e, stored)
			})
		},
	}
	s.register(cmd, e)
	return cmd
}
