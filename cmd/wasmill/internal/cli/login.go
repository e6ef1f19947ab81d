package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// login is one run of the login command.
type login struct {
	security
	user, passwordFile string
	expires            lifetime
}

func loginCommand(a *app) *cobra.Command {
	l := &login{security: security{a}}
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Store credentials for a cluster in a context, and select that context",
		Long: `Verify credentials, store them with the servers and the CA in a context, and select that context.

With --user, the password is exchanged for a token that expires. The password is not stored. With
--client-cert, the paths of the certificate and its key are stored. Otherwise the command reads a token
from --token-file, standard input or a prompt.

--context names the context. The default is the selected context if it has these servers, and otherwise
the address of the first server. Contexts are stored in wasmill/contexts.json in the user's configuration
directory (XDG_CONFIG_HOME, or ~/.config). Only the user can read the file.`,
		Example: `  wasmill login --token-file data/admin.token
  wasmill login --server https://broker-1:8640 --ca ca.pem --context prod --user alice`,
		Args: args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if l.user == "" && (l.passwordFile != "" || l.expires != 0) {
				return usage(cmd, "--password-file and --expires need --user")
			}
			if l.user != "" && l.tokenFile != "" {
				return usage(cmd, "--user cannot be combined with --token-file")
			}
			return l.login(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&l.user, "user", "", "log in with this user's password")
	cmd.Flags().StringVar(&l.passwordFile, "password-file", "", "file with the password (default: standard input)")
	cmd.Flags().Var(&l.expires, "expires", "lifetime of the token for --user (default: the broker's, 12h)")
	return cmd
}

func (l *login) login(ctx context.Context) error {
	t, err := l.resolve(l.Getenv, true)
	if err != nil {
		return err
	}
	_, address, _ := strings.Cut(t.Servers[0], "://")
	name := cmp.Or(l.context, l.Getenv("WASMILL_CONTEXT"), t.name, address)
	t.Token, t.LoginID, t.tokenFile = "", "", ""
	switch {
	case l.user != "":
		err = l.exchangePassword(ctx, &t)
	case l.tokenFile != "" || l.clientCert == "":
		t.Token, err = secretInput{what: "token", file: l.tokenFile}.read(ctx, l.Streams)
	}
	if err == nil {
		err = l.verify(ctx, &t)
	}
	if err == nil {
		err = l.save(name, t.savedContext)
	}
	if err != nil {
		return err
	}
	if l.Getenv("WASMILL_TOKEN") != "" || l.Getenv("WASMILL_TOKEN_FILE") != "" {
		l.warn("WASMILL_TOKEN or WASMILL_TOKEN_FILE is set and overrides the context; unset it")
	}
	info := describeContext(name, name, t.savedContext)
	return l.done(info, "Logged in as %s (context %s).", plain(t.Principal), plain(name))
}

func (l *login) exchangePassword(ctx context.Context, t *target) error {
	o, err := t.options(l.app)
	if err != nil {
		return err
	}
	o.Username = strings.TrimPrefix(l.user, "User:")
	if o.Password, err = (secretInput{what: "password", file: l.passwordFile}).read(ctx, l.Streams); err != nil {
		return err
	}
	return withOptions(o, func(c *client.Client) error {
		spec := client.TokenSpec{Description: "wasmill login", ExpiresInMS: l.expires.milliseconds()}
		token, err := client.NewSecurity(c).CreateToken(ctx, spec)
		if err == nil {
			t.Token, t.LoginID = token.Token, token.ID
		}
		return loginHint(err)
	})
}

// verify asks the broker for the identity. In log mode, a broker accepts invalid credentials as anonymous.
func (l *login) verify(ctx context.Context, t *target) error {
	o, err := t.options(l.app)
	if err != nil {
		return err
	}
	return withOptions(o, func(c *client.Client) error {
		id, err := client.NewSecurity(c).WhoAmI(ctx)
		switch {
		case err != nil:
			return loginHint(err)
		case id.Mode == api.AuthOff:
			return fmt.Errorf("%s runs without authentication, so it cannot verify the credentials", c.Server())
		case id.Method == "none":
			return fmt.Errorf("%s does not recognize the credentials; check them and retry", c.Server())
		}
		t.Principal, t.ExpiresAt = id.Principal, id.ExpiresAt
		return nil
	})
}

func loginHint(err error) error {
	if hasStatus(err, http.StatusUnauthorized) {
		return hinted{err, "Check the credentials and --server. Nothing was stored."}
	}
	return err
}

func (l *login) save(name string, c savedContext) (err error) {
	for _, file := range []*string{&c.CA, &c.ClientCert, &c.ClientKey} {
		if *file != "" {
			if *file, err = filepath.Abs(*file); err != nil {
				return err
			}
		}
	}
	return findContextFile(l.Getenv).update(func(saved *savedContexts) error {
		if old := saved.Contexts[name]; old.covers(c.Servers) {
			c.Servers = old.Servers // a login through one broker keeps the others
		}
		saved.Contexts[name], saved.Current = c, name
		return nil
	})
}

func logoutCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Remove the credentials from the context",
		Long: `Remove the credentials from the context. A token that 'wasmill login --user' created is revoked first.
Other tokens stay valid until 'wasmill token revoke'.`,
		Example: "  wasmill logout\n  wasmill logout --context prod",
		Args:    args(0, 0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return logout(cmd.Context(), a) },
	}
}

func logout(ctx context.Context, a *app) error {
	t, err := a.savedTarget(a.Getenv, cmp.Or(a.context, a.Getenv("WASMILL_CONTEXT")), false)
	switch {
	case err != nil:
		return err
	case t.name == "":
		return &usageError{err: errors.New("no context is selected"), hint: "Specify --context NAME."}
	case a.server != "" && !t.covers(normalizeServers(a.server)):
		err := fmt.Errorf("--server does not belong to context %q", t.name)
		return &usageError{err: err, hint: "Specify --context NAME instead."}
	}
	if t.LoginID != "" {
		o, err := t.options(a)
		if err == nil {
			err = withOptions(o, func(c *client.Client) error {
				return client.NewSecurity(c).RevokeToken(ctx, t.LoginID)
			})
		}
		if err != nil && !hasStatus(err, http.StatusUnauthorized) && !client.IsCode(err, client.CodeNotFound) {
			return hinted{err, "The token is still valid and stored. Retry, or discard it with 'wasmill context delete'."}
		}
	}
	err = findContextFile(a.Getenv).update(func(saved *savedContexts) error {
		if c, ok := saved.Contexts[t.name]; ok {
			saved.Contexts[t.name] = savedContext{Servers: c.Servers, CA: c.CA}
		}
		return nil
	})
	if err != nil {
		return err
	}
	result := map[string]any{"context": t.name, "revoked": t.LoginID != ""}
	return security{a}.done(result, "Logged out of context %s.", plain(t.name))
}

// contextInfo is the JSON form of a context. It has no token.
type contextInfo struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	savedContext
}

func describeContext(name, current string, c savedContext) contextInfo {
	c.Token = ""
	return contextInfo{name, name == current, c}
}

type contextCommands struct{ security }

func (c contextCommands) root() *cobra.Command {
	return commandGroup("context", "List, select and delete the contexts that login stores", "",
		"  wasmill context list\n  wasmill context use prod",
		c.list(),
		c.change("use", "Select the context for later commands", "Selected", func(saved *savedContexts, name string) {
			saved.Current = name
		}),
		c.change("delete", "Delete a context without revoking its token", "Deleted",
			func(saved *savedContexts, name string) {
				if delete(saved.Contexts, name); saved.Current == name {
					saved.Current = ""
				}
			}))
}

func (c contextCommands) list() *cobra.Command {
	contexts := listing[contextInfo]{
		"contexts", table.Row{"current", "context", "servers", "principal", "expires"},
		func(c contextInfo) []string {
			mark := map[bool]string{true: "*"}[c.Current]
			return []string{mark, c.Name, strings.Join(c.Servers, ","), cmp.Or(c.Principal, "-"), when(c.ExpiresAt)}
		},
	}
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the contexts",
		Example: "  wasmill context list",
		Args:    args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			saved, err := findContextFile(c.Getenv).load()
			if err != nil {
				return err
			}
			current := cmp.Or(c.context, c.Getenv("WASMILL_CONTEXT"), saved.Current)
			var all []contextInfo
			for _, name := range slices.Sorted(maps.Keys(saved.Contexts)) {
				all = append(all, describeContext(name, current, saved.Contexts[name]))
			}
			return contexts.print(c.app, all)
		},
	}
}

// change makes a command that applies f to an existing context.
func (c contextCommands) change(verb, short, done string, f func(saved *savedContexts, name string)) *cobra.Command {
	return &cobra.Command{
		Use:               verb + " NAME",
		Short:             short,
		Example:           "  wasmill context " + verb + " prod",
		Args:              args(1, 1),
		ValidArgsFunction: c.complete,
		RunE: func(_ *cobra.Command, given []string) error {
			name := given[0]
			err := findContextFile(c.Getenv).update(func(saved *savedContexts) error {
				_, err := saved.get(name)
				if err == nil {
					f(saved, name)
				}
				return err
			})
			if err != nil {
				return err
			}
			return c.done(map[string]string{"context": name}, "%s context %s.", done, plain(name))
		},
	}
}

func (c contextCommands) complete(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	saved, _ := findContextFile(c.Getenv).load() // an unreadable file has no names
	return slices.Sorted(maps.Keys(saved.Contexts)), cobra.ShellCompDirectiveNoFileComp
}
