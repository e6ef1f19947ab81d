// Package sinks implements the commands that deliver topics to HTTP endpoints, Kafka clusters, PostgreSQL and Iceberg.
package sinks

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/specflags"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Commands returns the top-level commands of this package.
func Commands(e *env.Env) []*cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "sink",
		Short: "Deliver topics to HTTP endpoints, Kafka clusters, PostgreSQL and Iceberg",
		Long: `Deliver topics to HTTP endpoints, Kafka clusters, PostgreSQL and Iceberg. A sink sends each record
of a topic or view at least once, and to a table exactly once. The brokers must allow its addresses
with --allow-outbound.`,
		Example: "  wasmill sink list",
	})
	cmd.AddCommand(createCommand(e), alterCommand(e), skipCommand(e))
	cmd.AddCommand(kind.Commands(e)...)
	return []*cobra.Command{cmd}
}

func createCommand(e *env.Env) *cobra.Command {
	var flags *specflags.Flags[api.SinkSpec]
	var paused bool
	cmd := &cobra.Command{
		Use:     "create SINK",
		Aliases: []string{"set"},
		Short:   "Create a sink, or replace all its settings",
		Long: `Create a sink, or replace all its settings. An existing sink keeps its position. The sink runs with your
permissions.`,
		Example: `  wasmill sink create billing --topic orders --url https://billing.example.com/orders --signing-secret billing-key
  wasmill sink create export --topic orders --kafka kafka-1:9092 --remote-topic orders-copy
  wasmill sink create lake --topic orders --iceberg https://catalog.example.com --table shop.orders
  wasmill sink create db --topic orders --postgres postgres://wasmill@db.example.com/shop --password-secret db-password --table orders`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: e.Arguments(kind.Names),
		RunE: func(cmd *cobra.Command, given []string) error {
			spec, err := flags.New()
			if err != nil {
				return err
			}
			shareTLS(spec)
			start := spec.StartFrom
			if start != "" {
				if spec.StartFrom, err = cmdline.ParsePlace(start, time.Now()); err != nil {
					return exit.Usagef(cmd, "--start-from: %w", err)
				}
			}
			return e.WithClient(func(c *client.Client) (err error) {
				var stored *api.Sink
				if paused {
					stored, err = c.Sinks().CreatePaused(cmd.Context(), given[0], spec)
				} else {
					stored, err = c.Sinks().Put(cmd.Context(), given[0], spec)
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
	flags = specflags.Bind[api.SinkSpec](cmd, e)
	cmd.Flag("start-from").Usage = "earliest (default), latest, an offset, a time, or a relative time (-1h); applies only at creation"
	cmd.Flags().BoolVar(&paused, "paused", false, "create a new sink that sends nothing until it is resumed")
	completion.Values(cmd, "start-from", client.Earliest, client.Latest)
	return cmd
}

// shareTLS applies the TLS flags to the schema registry of a Kafka sink.
func shareTLS(spec api.SinkSpec) {
	if to := spec.Kafka; to != nil && to.SchemaRegistry != nil {
		to.SchemaRegistry.TLS = specflags.RegistryTLS(to.Connection, *to.SchemaRegistry)
	}
}

// sharesTLS is false for a schema registry with its own TLS settings.
func sharesTLS(spec api.SinkSpec) bool {
	to := spec.Kafka
	return to == nil || to.SchemaRegistry == nil ||
		reflect.DeepEqual(to.SchemaRegistry.TLS, specflags.RegistryTLS(to.Connection, *to.SchemaRegistry))
}

func restartAdvice(spec api.SinkSpec) string {
	if spec.Iceberg != nil || spec.Postgres != nil {
		return "delete it and create it again with a new table"
	}
	return "delete it and create it again"
}

func alterCommand(e *env.Env) *cobra.Command {
	var flags *specflags.Flags[api.SinkSpec]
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
				found, err := c.Sinks().Describe(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				if found.Spec == nil {
					return fmt.Errorf("cannot read the definition of sink %s; it needs the permission describe_configs", found.Name)
				}
				if _, err := settings.VariantOf(found.Spec); err != nil {
					return fmt.Errorf("sink %s has a destination that this program does not know; upgrade it", found.Name)
				}
				shared := sharesTLS(*found.Spec)
				if err := flags.Apply(found.Spec); err != nil {
					return err
				}
				if shared {
					shareTLS(*found.Spec)
				}
				stored, err := c.Sinks().Put(cmd.Context(), found.Name, *found.Spec, client.IfVersion(found.Version))
				if err != nil {
					return err
				}
				return kind.Output(e, stored)
			})
		},
	}
	flags = specflags.Bind[api.SinkSpec](cmd, e, "topic", "start_from")
	return cmd
}
