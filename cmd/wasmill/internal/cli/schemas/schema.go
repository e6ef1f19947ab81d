// Package schemas implements the schema commands. It also encodes and decodes records with the cluster's schema
// registry for other commands.
package schemas

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/schema"
)

type schemaCommands struct{ a *env.Env }

// Commands returns the top-level commands of this package.
func Commands(e *env.Env) []*cobra.Command { return []*cobra.Command{schemaCommands{e}.root()} }

func (s schemaCommands) root() *cobra.Command {
	return cmdline.CommandGroup("schema", "Manage Avro, Protobuf and JSON schemas",
		"Manage the schema registry. Serializers use the subjects TOPIC-value and TOPIC-key.",
		"  wasmill schema register orders-value order.avsc\n  wasmill schema get orders-value",
		s.register(), s.check(), s.list(), s.get(), s.delete(),
		s.setting("compatibility", "config", "BACKWARD, FORWARD, FULL, their _TRANSITIVE forms, or NONE", "FULL"),
		s.setting("mode", "mode", "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT", "READONLY"))
}

func (s schemaCommands) run(
	f func(context.Context, *Registry, []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, given []string) error {
		r, err := NewRegistry(s.a)
		if err != nil {
			return err
		}
		defer r.Close()
		return f(cmd.Context(), r, given)
	}
}

// print writes v as JSON, or else the lines.
func (s schemaCommands) print(v any, lines ...string) error {
	return s.a.Output(v, func(w io.Writer) error {
		for _, line := range lines {
			if _, err := fmt.Fprintln(w, display.EscapeControls(line)); err != nil {
				return err
			}
		}
		return nil
	})
}

// schemaFile holds the flags that describe a schema in a file.
type schemaFile struct {
	language   string
	references []string
}

func (f *schemaFile) register(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&f.language, "type", "", "avro, protobuf or json (default: by the file's extension)")
	cmd.Flags().StringArrayVar(&f.references, "reference", nil, "referenced schema, as NAME=SUBJECT:VERSION; repeatable")
	return cmd
}

var referenceSyntax = regexp.MustCompile(`^([^=]+)=(.+):(\d{1,9})$`)

func (f *schemaFile) read(name string, stdin io.Reader) (schema.Definition, error) {
	extensions := map[string]schema.Type{".avsc": schema.Avro, ".proto": schema.Protobuf, ".json": schema.JSON}
	d := schema.Definition{Type: cmp.Or(schema.Type(strings.ToUpper(f.language)), extensions[filepath.Ext(name)])}
	if d.Type == "" {
		return d, exit.UsageError(fmt.Errorf("the schema type of %s is unknown", name), "Specify --type.")
	}
	for _, text := range f.references {
		parts := referenceSyntax.FindStringSubmatch(text)
		if parts == nil {
			return d, exit.UsageError(fmt.Errorf("--reference %q is not NAME=SUBJECT:VERSION", text), "")
		}
		version, _ := strconv.Atoi(parts[3]) // it matched digits
		d.References = append(d.References, schema.Reference{Name: parts[1], Subject: parts[2], Version: version})
	}
	text, err := cmdline.ReadFile(name, stdin)
	d.Text = string(text)
	return d, err
}

type schemaVersion struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	schema.Definition
}

func (s schemaCommands) register() *cobra.Command {
	var file schemaFile
	return file.register(&cobra.Command{
		Use: "register SUBJECT FILE", Short: "Add a schema to a subject", Args: cmdline.Args(2, 2),
		Long:    "Add a schema as the next version of a subject, unless the subject already has it. FILE may be -.",
		Example: "  wasmill schema register orders-value order.proto --reference money.proto=money:1",
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			d, err := file.read(given[1], s.a.In)
			if err != nil {
				return err
			}
			var v schemaVersion
			if err := r.Do(ctx, http.MethodPost, SubjectPath(given[0])+"/versions", d, &v); err != nil {
				return err
			}
			return s.print(v, fmt.Sprintf("Version %d of %s has schema id %d.", v.Version, v.Subject, v.ID))
		}),
	})
}

func (s schemaCommands) check() *cobra.Command {
	var file schemaFile
	return file.register(&cobra.Command{
		Use: "check SUBJECT FILE", Short: "Check that a schema is compatible with a subject", Args: cmdline.Args(2, 2),
		Long:    "Check a schema without registering it. The command fails if the schema is incompatible.",
		Example: "  wasmill schema check orders-value order.avsc",
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			d, err := file.read(given[1], s.a.In)
			if err != nil {
				return err
			}
			var result struct {
				Compatible bool     `json:"is_compatible"`
				Messages   []string `json:"messages"`
			}
			if err := r.Do(ctx, http.MethodPost, "/compatibility"+SubjectPath(given[0])+"/versions", d, &result); err != nil {
				return err
			}
			if !result.Compatible {
				return fmt.Errorf("the schema is incompatible: %s", strings.Join(result.Messages, "; "))
			}
			return s.print(result, "The schema is compatible.")
		}),
	})
}

func (s schemaCommands) list() *cobra.Command {
	return &cobra.Command{
		Use: "list [SUBJECT]", Short: "List subjects, or the versions of one", Args: cmdline.Args(0, 1),
		Long: "List subjects, or the version numbers of one subject.", Example: "  wasmill schema list",
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			path, items, lines := "/subjects", []any{}, []string{}
			if len(given) > 0 {
				path = SubjectPath(given[0]) + "/versions"
			}
			if err := r.Do(ctx, http.MethodGet, path, nil, &items); err != nil {
				return err
			}
			for _, item := range items {
				lines = append(lines, fmt.Sprint(item))
			}
			return s.print(items, lines...)
		}),
	}
}

func (s schemaCommands) get() *cobra.Command {
	return &cobra.Command{
		Use: "get SUBJECT [VERSION]", Short: "Print a schema", Args: cmdline.Args(1, 2),
		Long: "Print a version of a subject; by default, the latest.", Example: "  wasmill schema get orders-value 2",
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			var v schemaVersion
			path := SubjectPath(given[0]) + "/versions/" + url.PathEscape(append(given, "latest")[1])
			if err := r.Do(ctx, http.MethodGet, path, nil, &v); err != nil {
				return err
			}
			text := strings.NewReplacer("\r", "", "\t", "  ").Replace(strings.TrimSpace(v.Text))
			return s.print(v, strings.Split(text, "\n")...)
		}),
	}
}

func (s schemaCommands) delete() *cobra.Command {
	var permanent bool
	cmd := &cobra.Command{
		Use: "delete SUBJECT [VERSION]", Short: "Delete a subject or one of its versions", Args: cmdline.Args(1, 2),
		Long: `Delete a subject or one version. Stored records can still be decoded. A second deletion with --permanent
removes the schema, after which they cannot.`,
		Example: "  wasmill schema delete orders-value 1",
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			path := SubjectPath(given[0])
			if len(given) > 1 {
				path += "/versions/" + url.PathEscape(given[1])
			}
			var deleted any
			if err := r.Do(ctx, http.MethodDelete, fmt.Sprint(path, "?permanent=", permanent), nil, &deleted); err != nil {
				return err
			}
			return s.print(deleted, fmt.Sprintf("Deleted from %s: %v.", given[0], deleted))
		}),
	}
	cmd.Flags().BoolVar(&permanent, "permanent", false, "remove what was deleted before")
	return cmd
}

func (s schemaCommands) setting(name, resource, values, example string) *cobra.Command {
	var value string
	cmd := &cobra.Command{
		Use: name + " [SUBJECT]", Short: "Show or set the " + name + " of a subject or the registry", Args: cmdline.Args(0, 1),
		Long:    "Show or set the " + name + ": " + values + ".\nWithout a subject, the command applies to the default.",
		Example: "  wasmill schema " + name + " orders-value --set " + example,
		RunE: s.run(func(ctx context.Context, r *Registry, given []string) error {
			method, path, body := http.MethodGet, "/"+resource, any(nil)
			if len(given) > 0 {
				path += "/" + url.PathEscape(given[0])
			}
			if value != "" {
				method, body = http.MethodPut, map[string]string{name: value}
			}
			var result map[string]string
			if err := r.Do(ctx, method, path+"?defaultToGlobal=true", body, &result); err != nil {
				return err
			}
			now := cmp.Or(result[name], result["compatibilityLevel"])
			return s.print(map[string]string{name: now}, now)
		}),
	}
	cmd.Flags().StringVar(&value, "set", "", "new value")
	return cmd
}
