package backup

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/offline/backup"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// The flags of restore that apply only with --topic, and only without it.
var (
	topicFlags   = []string{"as", "config", "without-pipeline", "without-schemas"}
	clusterFlags = []string{"data", "broker-id", "peers", "cluster-token", "tier-store", "tier-endpoint", "tier-encryption", "tier-kms-key-id"}
)

func (f *restoreFlags) addTopicFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.topic.Topic, "topic", "", "restore only this topic, into the running cluster")
	flags.StringVar(&f.topic.As, "as", "", "name of the restored topic (default: its name in the backup)")
	flags.StringArrayVarP(&f.config, "config", "c", nil, "KEY=VALUE that replaces a setting of the restored topic, repeatable")
	flags.BoolVar(&f.topic.WithoutPipeline, "without-pipeline", false, "open the topic although it lacks the original's write pipeline")
	flags.BoolVar(&f.topic.WithoutSchemas, "without-schemas", false, "restore from another cluster, whose schema ids may differ")
}

func refuseFlags(cmd *cobra.Command, reason string, names []string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s %s", name, reason)
		}
	}
	return nil
}

// completeTopic checks the flags and fills in the options of a topic's restore.
func (f *restoreFlags) completeTopic(cmd *cobra.Command) (err error) {
	if err := refuseFlags(cmd, "cannot be combined with --topic", clusterFlags); err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	f.topic.MaxReplication, f.topic.KeepRecords, f.topic.AllowIncomplete = f.MaxReplication, f.KeepRecords, f.AllowIncomplete
	f.topic.Config, err = cmdline.Pairs(cmd, "--config", f.config)
	return err
}

func (f *restoreFlags) restoreTopic(cmd *cobra.Command, location string) error {
	if err := f.completeTopic(cmd); err != nil {
		return err
	}
	target, err := openSource(f.Env)
	if err != nil {
		return err
	}
	defer target.Close()
	f.topic.Target = target
	var restored *backup.RestoredTopic
	err = f.with(cmd, location, func(r *backup.Repository) error {
		m, err := r.Find(cmd.Context(), f.id)
		if err == nil {
			restored, err = r.RestoreTopic(cmd.Context(), m, f.topic)
		}
		return err
	})
	if client.IsCode(err, client.CodeTopicAlreadyExists) {
		return exit.Hinted(err, "Nothing was changed. Choose another name with --as.")
	}
	if client.IsCode(err, client.CodeInvalidConfig) {
		return exit.Hinted(err, "Nothing was changed. Replace the setting with --config KEY=VALUE.")
	}
	if err != nil {
		return err
	}
	for _, warning := range restored.Warnings {
		f.Warn("%s", warning)
	}
	return f.Output(restored, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "Restored topic %s from backup %s: %s, %s\n",
			restored.Topic, restored.Backup, display.Plural(int64(restored.Partitions), "partition"), display.Size(restored.Bytes))
		return err
	})
}
