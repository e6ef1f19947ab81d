package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) exportCommand() *cobra.Command {
	var partial bool
	cmd := &cobra.Command{
		Use:   "export DIR",
		Short: "Write the cluster's set-up as YAML manifests",
		Long: `Write manifests, schemas and modules to a new or empty directory. 'wasmill apply -f DIR' rebuilds the
set-up on another cluster. Records, positions, the settings of share groups, users, tokens and the values of
secrets are not exported.
The command fails if the caller may not read everything, unless --partial is set.`,
		Example: "  wasmill export exported",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			if err := checkEmpty(given[0]); err != nil {
				return exit.UsageError(err, "Specify a new or empty directory.")
			}
			export := func(c *resource.Cluster) error { return a.export(cmd.Context(), c, given[0], partial) }
			err := resource.Connect(cmd.Context(), a.Current(), export)
			if !client.IsCode(err, errcode.NotLeaderOrFollower) || checkEmpty(given[0]) != nil {
				return err
			}
			a.warner()("the broker cannot reach the metadata quorum, so the export may lack recent changes")
			return resource.Connect(cmd.Context(), a.Env, export) // it can rescue the set-up of a lost cluster
		},
	}
	cmd.Flags().BoolVar(&partial, "partial", false, "export what the caller may read, and warn about the rest")
	return cmd
}

// checkEmpty allows hidden entries, such as .git, which apply does not read.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != "" {
		return nil
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !strings.HasPrefix(e.Name(), ".") }) {
		return fmt.Errorf("%s is not empty", dir)
	}
	return err
}

// export is the state of one export.
type export struct {
	resource.Exporting
	resources int
	secrets   map[string]bool // that the resources reference
}

func (a commands) export(ctx context.Context, c *resource.Cluster, dir string, partial bool) error {
	e := &export{Exporting: resource.Exporting{Cluster: c}, secrets: map[string]bool{}}
	for _, kind := range resource.Kinds {
		if !kind.Declarable() {
			continue
		}
		if err := e.add(ctx, kind); err != nil {
			return fmt.Errorf("export %s: %w", kind.Section.Name, err)
		}
	}
	if len(e.Omissions) > 0 && !partial {
		return exit.Hinted(fmt.Errorf("%s may not read:\n  %s", c.Caller.Principal, strings.Join(e.Omissions, "\n  ")),
			"Nothing was written. Export as an administrator, or add --partial.")
	}
	groups := map[string]bool{}
	for _, q := range c.ShareQueues {
		groups[strconv.Quote(q.ShareGroup)] = true
	}
	if len(groups) > 0 {
		e.Notes = append(e.Notes, "the settings of share groups are not exported; copy them with kafka-configs.sh: "+
			strings.Join(slices.Sorted(maps.Keys(groups)), ", "))
	}
	if len(e.Files) == 0 {
		e.AddFile("", "topics", ".yaml", []byte("topics: []\n"))
	}
	if err := writeFiles(dir, e.Files); err != nil {
		return err
	}
	warn := a.warner()
	for _, omission := range e.Omissions {
		warn("not exported: " + omission)
	}
	for _, note := range e.Notes {
		warn(note)
	}
	secrets := append([]string{}, slices.Sorted(maps.Keys(e.secrets))...)
	if len(secrets) > 0 {
		a.Say("Before you apply the manifests to another cluster, set these secrets there: %s", strings.Join(secrets, ", "))
	}
	result := map[string]any{"resources": e.resources, "files": len(e.Files), "secrets": secrets, "omitted": append([]string{}, e.Omissions...)}
	return a.Output(result, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "exported %s to %s\n", display.Plural(int64(e.resources), "resource"), dir)
		return err
	})
}

func (e *export) add(ctx context.Context, kind *resource.Kind) error {
	live, err := e.Cluster.Live(ctx, kind.Name)
	if exit.HasStatus(err, http.StatusForbidden) {
		e.Omissions = append(e.Omissions, "any "+kind.Section.Name)
		return nil
	} else if err != nil {
		return err
	}
	// A list has only the resources that the caller may describe, and does not tell whether there are others.
	if complete, err := e.Cluster.Covers(ctx, "describe", kind.ACLType); err != nil {
		return err
	} else if !complete && kind.Connector() { // roles that an earlier release granted lack these types
		e.Notes = append(e.Notes, kind.Section.Name+" without the caller's describe permission are not exported, if there are any")
	} else if !complete && !kind.Single && kind.ACLType != "security" {
		e.Omissions = append(e.Omissions, kind.Section.Name+" without its describe permission, if there are any")
	}
	var entries []any
	for _, name := range slices.Sorted(maps.Keys(live)) {
		r, include := live[name], true
		if _, hidden := r.(resource.Unreadable); hidden {
			e.Omissions = append(e.Omissions, kind.Name+" "+name)
			continue
		}
		for _, need := range r.Needs() {
			if need.Kind == resource.KindSecret {
				e.secrets[need.Name] = true
			}
		}
		if exporter, ok := r.(resource.Exporter); ok {
			if include, err = exporter.Export(ctx, &e.Exporting); err != nil {
				return err
			}
		}
		if include {
			entries = append(entries, r)
		}
	}
	e.resources += len(entries)
	files, err := manifest.Encode(kind.Section, entries)
	for _, text := range files {
		e.AddFile("", kind.Section.Name, ".yaml", text)
	}
	return err
}

// writeFiles removes the files again after a failure, because 'apply --prune' would delete what the rest declares.
func writeFiles(dir string, files map[string][]byte) (err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err = os.MkdirAll(filepath.Dir(path), 0o755); err == nil {
			err = os.WriteFile(path, data, 0o644)
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		for name := range files {
			_ = os.Remove(filepath.Join(dir, filepath.FromSlash(name))) // it may not have been written
			if parent := filepath.Dir(filepath.FromSlash(name)); parent != "." {
				_ = os.Remove(filepath.Join(dir, parent)) // succeeds with its last file
			}
		}
	}
	return err
}
