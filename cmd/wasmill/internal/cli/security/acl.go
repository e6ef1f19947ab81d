package security

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const aclHelp = `A bare principal means User:NAME, and '*' means every authenticated caller. A resource
name that ends in * is a prefix, and '*' alone matches every name. Resource flags can be repeated.
'wasmill acl roles' lists the roles. The operations are all, read, write, create, delete, alter, describe,
describe_configs, alter_configs and cluster_action.`

// The resource types, as flags.
var (
	namedResources = []string{
		"topic", "view", "group", "queue", "transactional-id", "module", "pipeline", "derivation", "link", "sink", "source",
		"secret",
	}
	singleResources = []string{"cluster", "security"}
)

var aclListing = listing[client.ACL]{
	"acls", table.Row{"principal", "permission", "operation", "type", "name", "pattern"},
	func(acl client.ACL) []string {
		return []string{
			acl.Principal, cmp.Or(acl.Permission, "allow"), acl.Operation, acl.ResourceType, acl.Name,
			cmp.Or(acl.Pattern, "literal"),
		}
	},
}

// aclFlags describe a set of ACLs.
type aclFlags struct {
	role       string
	operations []string
	named      map[string]*[]string
	single     map[string]*bool
}

func newACLFlags(cmd *cobra.Command) *aclFlags {
	f := &aclFlags{named: map[string]*[]string{}, single: map[string]*bool{}}
	cmd.Flags().StringVar(&f.role, "role", "", "built-in set of operations, such as producer or consumer")
	cmd.Flags().StringSliceVar(&f.operations, "operation", nil, "comma-separated operations, such as read,describe")
	for _, kind := range namedResources {
		f.named[kind] = cmd.Flags().StringArray(kind, nil, strings.ReplaceAll(kind, "-", " ")+" name or prefix*")
	}
	f.single["cluster"] = cmd.Flags().Bool("cluster", false, "the cluster: brokers, status and metrics")
	f.single["security"] = cmd.Flags().Bool("security", false, "users, tokens, ACLs and quotas")
	return f
}

// resources returns an ACL with only the resource set for each resource flag.
func (f *aclFlags) resources() (out []client.ACL) {
	for _, kind := range namedResources {
		for _, name := range *f.named[kind] {
			acl := client.ACL{ResourceType: apiName(kind), Name: name}
			if prefix, ok := strings.CutSuffix(name, "*"); ok && prefix != "" {
				acl.Name, acl.Pattern = prefix, "prefixed"
			}
			out = append(out, acl)
		}
	}
	for _, kind := range singleResources {
		if *f.single[kind] {
			out = append(out, client.ACL{ResourceType: kind})
		}
	}
	return out
}

func (f *aclFlags) acls(cmd *cobra.Command, who, permission string) (out []client.ACL, err error) {
	resources, operations := f.resources(), f.operations
	for _, r := range resources {
		// An unset shell variable must not widen a role to all names.
		if r.Name == "" && !slices.Contains(singleResources, r.ResourceType) {
			return nil, exit.Usagef(cmd, "the %s name is empty; use '*' for all names", r.ResourceType)
		}
	}
	switch {
	case (f.role == "") == (len(operations) == 0):
		return nil, exit.Usagef(cmd, "specify either --role or --operation")
	case f.role == "" && len(resources) == 0:
		return nil, exit.Usagef(cmd, "specify a resource, such as --topic NAME")
	case len(resources) == 0:
		resources = []client.ACL{{}} // the broker knows which roles need none
	}
	if f.role != "" {
		operations = []string{""}
	}
	for _, acl := range resources {
		for _, operation := range operations {
			acl.Principal, acl.Permission = principal(who), permission
			acl.Role, acl.Operation = f.role, apiName(operation)
			out = append(out, acl)
		}
	}
	return out, nil
}

type aclCommands struct{ security }

func (a aclCommands) root() *cobra.Command {
	return cmdline.CommandGroup("acl", "Allow and deny operations on resources",
		"An operation is refused unless an ACL allows it. An ACL that denies it takes precedence.",
		"  wasmill acl grant analyst --role consumer --view orders-masked\n  wasmill acl list",
		a.create("grant", "allow", "Allow a principal operations on resources",
			`  wasmill acl grant analyst --role consumer --view orders-masked
  wasmill acl grant Group:ops --operation read,describe --topic 'logs-*'`),
		a.create("deny", "deny", "Deny a principal operations on resources, even if other ACLs allow them",
			"  wasmill acl deny Group:ops --operation all --topic logs-audit"),
		a.revoke(), a.list(), a.roles())
}

func (a aclCommands) create(verb, permission, short, example string) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " PRINCIPAL", Short: short, Long: short + ".\n\n" + aclHelp, Example: example, Args: cmdline.Args(1, 1),
	}
	flags := newACLFlags(cmd)
	cmd.RunE = a.run(func(ctx context.Context, c *client.Security, given []string) error {
		acls, err := flags.acls(cmd, given[0], permission)
		if err == nil {
			acls, err = c.CreateACLs(ctx, acls...)
		}
		if err != nil {
			return err
		}
		return aclListing.print(a.Env, acls)
	})
	return cmd
}

func (a aclCommands) revoke() *cobra.Command {
	var deny, all bool
	cmd := &cobra.Command{
		Use:   "revoke PRINCIPAL",
		Short: "Delete ACLs",
		Long: `Delete the ACLs that 'acl grant', or with --deny 'acl deny', creates from the same arguments, and
list them. Other ACLs may still allow the operation; check with 'wasmill can-i'.

` + aclHelp,
		Example: "  wasmill acl revoke analyst --role consumer --view orders-masked\n  wasmill acl revoke analyst --all",
		Args:    cmdline.Args(1, 1),
	}
	flags := newACLFlags(cmd)
	cmd.Flags().BoolVar(&deny, "deny", false, "delete ACLs that deny instead of ACLs that allow")
	cmd.Flags().BoolVar(&all, "all", false, "delete all ACLs of the principal, including those that deny")
	cmd.RunE = a.run(func(ctx context.Context, c *client.Security, given []string) (err error) {
		var acls []client.ACL
		switch {
		case !all:
			acls, err = flags.acls(cmd, given[0], map[bool]string{true: "deny", false: "allow"}[deny])
		case deny || flags.role != "" || len(flags.operations)+len(flags.resources()) > 0:
			err = exit.Usagef(cmd, "--all cannot be combined with flags that select ACLs")
		default:
			if acls, err = c.ACLs(ctx, principal(given[0])); err == nil && len(acls) == 0 {
				err = exit.Missing("an ACL for", principal(given[0]))
			}
		}
		if err == nil {
			acls, err = c.DeleteACLs(ctx, acls...)
		}
		if err != nil {
			return err
		}
		a.Say("Deleted %s:", display.Plural(int64(len(acls)), "ACL"))
		return aclListing.print(a.Env, acls)
	})
	return cmd
}

func (a aclCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:     "list [PRINCIPAL]",
		Aliases: []string{"ls"},
		Short:   "List the ACLs",
		Example: "  wasmill acl list\n  wasmill acl list analyst --json",
		Args:    cmdline.Args(0, 1),
		RunE: a.run(func(ctx context.Context, c *client.Security, given []string) error {
			who := ""
			if len(given) == 1 {
				who = principal(given[0])
			}
			acls, err := c.ACLs(ctx, who)
			if err != nil {
				return err
			}
			return aclListing.print(a.Env, acls)
		}),
	}
}

func (a aclCommands) roles() *cobra.Command {
	return &cobra.Command{
		Use:     "roles",
		Short:   "List the built-in roles and their operations",
		Example: "  wasmill acl roles",
		Args:    cmdline.Args(0, 0),
		RunE: a.run(func(ctx context.Context, c *client.Security, _ []string) error {
			roles, err := c.Roles(ctx)
			if err != nil {
				return err
			}
			return a.Output(display.ListOf("roles", roles), func(w io.Writer) error {
				var text strings.Builder
				for _, role := range roles {
					fmt.Fprintf(&text, "%s: %s\n", display.Plain(role.Name), display.Plain(role.Description))
					for _, kind := range slices.Sorted(maps.Keys(role.Operations)) {
						fmt.Fprintf(&text, "  %-17s %s\n", display.Plain(kind), display.Plain(strings.Join(role.Operations[kind], ", ")))
					}
				}
				_, err := io.WriteString(w, text.String())
				return err
			})
		}),
	}
}
