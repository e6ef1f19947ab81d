package cluster

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) clusterFinalize() *cobra.Command {
	return &cobra.Command{
		Use:   "finalize",
		Short: "End an upgrade by raising the format version",
		Long: `Raise the format version to that of the brokers' release, which ends the effect of --hold-format-version.
No broker can be downgraded afterward. All brokers must be reachable and run the same release.`,
		Example: "  wasmill cluster finalize",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				r, err := client.Operations{Client: c}.Finalize(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(r, func(w io.Writer) (err error) {
					if r.Previous == r.FormatVersion {
						_, err = fmt.Fprintf(w, "The format version is already %d.\n", r.FormatVersion)
					} else {
						_, err = fmt.Fprintf(w, "Raised the format version from %d to %d.\n", r.Previous, r.FormatVersion)
					}
					return err
				})
			})
		},
	}
}
