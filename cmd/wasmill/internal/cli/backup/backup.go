package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/backupsource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/offline/backup"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) backupCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "backup",
		Short: "Create, list, verify and prune backups of a running cluster",
		Long:  "Create, list, verify and prune backups. 'wasmill restore' restores one.\n\n" + locationHelp,
		Example: `  wasmill backup create /backup/wasmill
  wasmill backup list /backup/wasmill`,
	})
	cmd.AddCommand(a.backupCreateCommand(), a.backupListCommand(), a.backupVerifyCommand(), a.backupPruneCommand(),
		a.backupDeleteCommand())
	return cmd
}

// backupInfo is the JSON form of a backup.
type backupInfo struct {
	ID         string    `json:"id"`
	ClusterID  string    `json:"cluster_id,omitempty"`
	TakenAt    time.Time `json:"taken_at,omitzero"`
	Partitions int       `json:"partitions"`
	Bytes      int64     `json:"bytes"`
	Error      string    `json:"error,omitempty"`
	// Source is the data directory of one broker, which tells a cluster from its copies.
	Source     string   `json:"source,omitempty"`
	Incomplete []string `json:"incomplete,omitempty"` // topics with missing records
}

func describeBackup(m *backup.Manifest) backupInfo {
	info := backupInfo{
		ID: m.ID, ClusterID: m.ClusterID, TakenAt: m.TakenAt, Partitions: len(m.Partitions), Bytes: m.Bytes(),
		Incomplete: m.IncompleteTopics(),
	}
	for _, d := range m.Directories {
		info.Source = cmp.Or(info.Source, d.Location)
	}
	return info
}

func (b backupInfo) state() string {
	if len(b.Incomplete) > 0 {
		return "incomplete: " + strings.Join(b.Incomplete, ", ")
	}
	return "complete"
}

// incomplete returns the partial failure of a backup with missing records, or nil.
func incomplete(m *backup.Manifest) error {
	if err := m.Incomplete(); err != nil {
		return exit.Hinted(exit.InPart(err), "All other records can be restored from this backup. Repair the tier store, "+
			"or give up the lost records with 'wasmill topic purge', then take a new backup.")
	}
	return nil
}

// openSource returns the cluster that the connection flags name.
func openSource(e *env.Env) (*backupsource.Source, error) {
	options, err := e.ClientOptions()
	if err == nil {
		err = env.WithOptions(options, func(*client.Client) error { return nil }) // checks the addresses
	}
	if err != nil {
		return nil, err
	}
	return backupsource.New(options), nil
}

func (b backupInfo) contents() string {
	return display.Plural(int64(b.Partitions), "partition") + ", " + display.Size(b.Bytes)
}

func (a commands) backupCreateCommand() *cobra.Command {
	f, o := &storeFlags{Env: a.Env}, backup.CreateOptions{Version: a.Version}
	cmd := &cobra.Command{
		Use:   "create LOCATION",
		Short: "Back up the cluster while it runs",
		Long: `Back up all records, modules, pipelines, users, secrets and consumer positions as of one moment. Only data
that the location lacks is copied. With authentication, this requires the superuser.

If the tier store has lost records, the backup holds all others, names the topics and exits with 7.

` + locationHelp,
		Example: `  wasmill backup create /backup/wasmill
  wasmill backup create s3://backups/wasmill --s3-endpoint https://s3.example.com --rate 50MB`,
		Args: cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			source, err := openSource(a.Env)
			if err != nil {
				return err
			}
			defer source.Close()
			o.Source = source
			var created *backup.Created
			err = f.with(cmd, given[0], func(r *backup.Repository) (err error) {
				r.OnNewCut = func(cause error) { a.Say("Continuing from a newer cut, because of: %v", cause) }
				created, err = r.Create(cmd.Context(), o)
				return err
			})
			if err != nil {
				return err
			}
			if created.Incomplete() == nil {
				if err := source.Complete(cmd.Context(), api.BackupCompletion{TakenAt: created.TakenAt}); err != nil {
					a.Warn("the backup is complete, but wasmill_backup_age_seconds does not reflect it: %v", err)
				}
			}
			return cmp.Or(a.printCreated(created), incomplete(created.Manifest))
		},
	}
	cmd.Flags().BoolVar(&o.Full, "full", false, "copy everything again, which also repairs damaged chunks")
	f.encryption.addTo(cmd, "s3", "LOCATION")
	return f.addTo(cmd, true)
}

func (a commands) printCreated(c *backup.Created) error {
	if c.Forked {
		a.Warn("the location has other backups with this cluster id, but from other data directories or with other " +
			"records; this cluster may be a copy. Its backups are kept separately: prune counts each series on its own, " +
			"and restore needs --backup until 'wasmill cluster take-over' lets this cluster replace the other")
	}
	result := struct {
		backupInfo
		ReadBytes    int64 `json:"read_bytes"`
		WrittenBytes int64 `json:"written_bytes"`
	}{describeBackup(c.Manifest), c.ReadBytes, c.WrittenBytes}
	return a.Output(result, func(w io.Writer) error {
		kind := "backup"
		if len(result.Incomplete) > 0 {
			kind = "incomplete backup"
		}
		_, err := fmt.Fprintf(w, "Created %s %s: %s (%s new)\n", kind, c.ID, result.contents(), display.Size(c.WrittenBytes))
		return err
	})
}

func (a commands) backupListCommand() *cobra.Command {
	f := &storeFlags{Env: a.Env}
	return f.addTo(&cobra.Command{
		Use:     "list LOCATION",
		Short:   "List the backups in a location, oldest first",
		Example: "  wasmill backup list /backup/wasmill",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			return f.with(cmd, given[0], func(r *backup.Repository) error { return listBackups(cmd.Context(), a.Env, r) })
		},
	}, false)
}

func listBackups(ctx context.Context, a *env.Env, r *backup.Repository) error {
	ids, err := r.IDs(ctx)
	if err != nil {
		return err
	}
	list, t := []backupInfo{}, display.NewTable(table.Row{"id", "taken", "cluster", "partitions", "size", "source", "state"}, 4, 5)
	var unreadable []error
	for _, id := range ids {
		m, err := r.Manifest(ctx, id)
		switch {
		case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrNewer):
			list, unreadable = append(list, backupInfo{ID: id, Error: err.Error()}), append(unreadable, err)
			t.AppendRow(table.Row{id, "unreadable", "-", "-", "-", "-", "-"})
		case err != nil:
			return err
		default:
			info := describeBackup(m)
			list = append(list, info)
			t.AppendRow(table.Row{
				id, display.When(m.TakenAt), m.ClusterID, display.Count(info.Partitions), display.Size(info.Bytes),
				cmp.Or(info.Source, "-"), info.state(),
			})
		}
	}
	err = a.Output(map[string]any{"backups": list}, func(w io.Writer) error { return display.Render(w, t) })
	return errors.Join(append(unreadable, err)...)
}

func (a commands) backupVerifyCommand() *cobra.Command {
	f, id := &storeFlags{Env: a.Env}, ""
	cmd := &cobra.Command{
		Use:     "verify LOCATION",
		Short:   "Read a backup and check every checksum",
		Example: "  wasmill backup verify /backup/wasmill",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			var m *backup.Manifest
			err := f.with(cmd, given[0], func(r *backup.Repository) (err error) {
				if m, err = r.Find(cmd.Context(), id); err != nil {
					return err
				}
				return r.Verify(cmd.Context(), m)
			})
			if err != nil {
				return err
			}
			info := describeBackup(m)
			verdict := "is intact"
			if len(info.Incomplete) > 0 {
				verdict = "is incomplete, but passes its checksums"
			}
			err = a.Output(info, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "Backup %s %s: %s\n", m.ID, verdict, info.contents())
				return err
			})
			return cmp.Or(err, incomplete(m))
		},
	}
	cmd.Flags().StringVar(&id, "backup", "", "id of the backup (default: the newest)")
	return f.addTo(cmd, true)
}

func (a commands) backupPruneCommand() *cobra.Command {
	f, o := &storeFlags{Env: a.Env}, backup.PruneOptions{}
	cmd := &cobra.Command{
		Use:     "prune LOCATION --keep N",
		Short:   "Delete old backups and the chunks that only they need",
		Example: "  wasmill backup prune /backup/wasmill --keep 7",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			if o.Keep < 1 {
				return exit.Usagef(cmd, "--keep must be at least 1")
			}
			return pruneBackups(f, cmd, given[0], o)
		},
	}
	cmd.Flags().IntVar(&o.Keep, "keep", 0, "number of newest backups to keep of each cluster")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "only show what would be deleted")
	f.encryption.addTo(cmd, "s3", "LOCATION") // for the lock
	return f.addTo(cmd, false)
}

func (a commands) backupDeleteCommand() *cobra.Command {
	f := &storeFlags{Env: a.Env}
	cmd := &cobra.Command{
		Use:     "delete LOCATION ID...",
		Short:   "Delete backups by id, and the chunks that only they need",
		Example: "  wasmill backup delete /backup/wasmill 20260301T020000.000Z-M2XVQOTK",
		Args:    cmdline.Args(2, -1),
		RunE: func(cmd *cobra.Command, given []string) error {
			return pruneBackups(f, cmd, given[0], backup.PruneOptions{Delete: given[1:]})
		},
	}
	f.encryption.addTo(cmd, "s3", "LOCATION") // for the lock
	return f.addTo(cmd, false)
}

func pruneBackups(f *storeFlags, cmd *cobra.Command, location string, o backup.PruneOptions) error {
	return f.with(cmd, location, func(r *backup.Repository) error {
		pruned, err := r.Prune(cmd.Context(), o)
		if err != nil {
			return err
		}
		return f.Output(pruned, func(w io.Writer) error {
			verb := "Deleted"
			if o.DryRun {
				verb = "Would delete"
			}
			for _, id := range pruned.Deleted {
				fmt.Fprintln(w, verb, id)
			}
			for _, id := range slices.Sorted(maps.Keys(pruned.Spared)) {
				fmt.Fprintf(w, "Kept %s, because newer backups lack records of %s\n", id, strings.Join(pruned.Spared[id], ", "))
			}
			_, err := fmt.Fprintf(w, "%s %s and %s of chunks; %d kept\n",
				verb, display.Plural(int64(len(pruned.Deleted)), "backup"), display.Size(pruned.FreedBytes), len(pruned.Kept))
			return err
		})
	})
}
