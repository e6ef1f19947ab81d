package topics

import (
	"fmt"
	"io"
	"slices"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func isTiered(t client.Topic) bool {
	return t.RemoteBytes > 0 || t.Effective["remote.storage.enable"] == "true"
}

// describeTier prints nothing for a topic without tiered storage.
func describeTier(w io.Writer, t *client.Topic) error {
	if !slices.ContainsFunc(t.State, func(p client.PartitionState) bool { return p.Tier.Enabled }) {
		return nil
	}
	fmt.Fprintln(w)
	parts := display.NewTable(
		table.Row{"partition", "local start", "remote end", "local size", "remote size", "upload lag", "tier store"}, 1, 2, 3, 4, 5, 6)
	for _, p := range t.State {
		if tier := p.Tier; tier.Enabled {
			parts.AppendRow(table.Row{p.Partition, tier.LocalStartOffset, tier.RemoteEndOffset, display.Size(p.SizeBytes),
				display.Size(tier.RemoteBytes), display.Size(tier.UploadLagBytes), display.OrOK(display.Plain(tier.Error))})
		}
	}
	return display.Render(w, parts)
}
