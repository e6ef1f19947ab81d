package security

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

type secretCommands struct{ security }

func (s secretCommands) root() *cobra.Command {
	secrets := listing[client.Secret]{
		"secrets", table.Row{"secret", "updated", "encryption key"},
		func(secret client.Secret) []string {
			return []string{secret.Name, display.When(secret.UpdatedAt), cmp.Or(secret.KeyID, "none")}
		},
	}
	return cmdline.CommandGroup("secret", "Manage write-only values for stage configurations",
		`A stage configuration references a secret as {"$secret": "NAME"}. No command shows the value.`,
		"  openssl rand -hex 32 | wasmill secret set hmac-key\n  wasmill secret list",
		s.set(), secrets.command(s.security, "secret", (*client.Security).Secrets),
		s.deleteCommand("secret", "NAME", "hmac-key", (*client.Security).DeleteSecret), s.generateKey())
}

func (s secretCommands) generateKey() *cobra.Command {
	return &cobra.Command{
		Use:   "generate-key",
		Short: "Print a new key for encrypting secrets",
		Long: `Print a new key for encrypting secrets: 32 random bytes in Base64. The command needs no broker.
Give the key to every broker with --secret-key-file or WASMILL_SECRET_KEY, and keep a copy apart from
the backups.

To rotate a key, put a new one before it and restart the brokers one at a time. 'wasmill status' shows when
the old key can be removed.`,
		Example: "  wasmill secret generate-key > secret.key",
		Args:    cmdline.Args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			var raw [32]byte
			_, _ = rand.Read(raw[:]) // it never fails
			key := base64.StdEncoding.EncodeToString(raw[:])
			return s.Output(map[string]string{"key": key}, func(w io.Writer) error {
				_, err := fmt.Fprintln(w, key)
				return err
			})
		},
	}
}

func (s secretCommands) set() *cobra.Command {
	input := secretInput{what: "secret", confirm: true}
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Create or replace a secret",
		Long: `Create or replace a secret. The value comes from --file, standard input or a prompt, and must be UTF-8.
A byte order mark and one trailing newline (LF or CRLF) are removed, unless --raw is set.`,
		Example: "  openssl rand -hex 32 | wasmill secret set hmac-key\n  wasmill secret set key --file key.pem --raw",
		Args:    cmdline.Args(1, 1),
		RunE: s.run(func(ctx context.Context, c *client.Security, given []string) error {
			value, err := input.read(ctx, s.Streams)
			if err != nil {
				return err
			}
			secret, err := c.PutSecret(ctx, given[0], value)
			if err != nil {
				return err
			}
			return s.done(secret, "Set secret %s.", display.Plain(secret.Name))
		}),
	}
	cmd.Flags().StringVar(&input.file, "file", "", "file with the value (default: standard input)")
	cmd.Flags().BoolVar(&input.raw, "raw", false, "keep a byte order mark and a trailing newline")
	return cmd
}
