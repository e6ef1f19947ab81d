package cluster

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// showReleases prints each broker's release and the format version.
func showReleases(w io.Writer, c *client.Cluster) {
	var releases []string
	for _, b := range c.Brokers {
		releases = append(releases, cmp.Or(b.Version, "unknown")+" on broker "+b.ID)
	}
	if len(releases) > 1 {
		fmt.Fprintf(w, "Releases     %s\n", strings.Join(releases, ", "))
	}
	if format := describeFormat(c); format != "" {
		fmt.Fprintf(w, "Format       %s\n", format)
	}
}

// describeFormat returns "" for a broker of a release that does not report the format version.
func describeFormat(c *client.Cluster) string {
	if c.FormatVersion == 0 {
		return ""
	}
	var holds []string
	for _, b := range c.Brokers {
		if b.HeldFormatVersion > 0 {
			holds = append(holds, fmt.Sprintf("at %d by broker %s", b.HeldFormatVersion, b.ID))
		}
	}
	if len(holds) == 0 {
		return fmt.Sprintf("version %d", c.FormatVersion)
	}
	return fmt.Sprintf("version %d; held %s until wasmill cluster finalize", c.FormatVersion, strings.Join(holds, ", "))
}
