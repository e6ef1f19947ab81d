package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

type linkHealth struct {
	Name   string             `json:"name"`
	State  api.ConnectorState `json:"state"`
	Topics int                `json:"topics"`
	Lag    int64              `json:"lag"` // as last seen; -1 if it is unknown for a partition
}

func (h *Health) addLinks(ctx context.Context, c *client.Client) error {
	links, err := ifServed(client.AnyConnectors{Client: c, Kind: api.KindLink}.List)(ctx)
	for _, link := range links {
		h.addLink(link)
	}
	return err
}

func (h *Health) addLink(c api.AnyConnector) {
	var status api.LinkStatus
	if c.Status == nil || json.Unmarshal(*c.Status, &status) != nil {
		return
	}
	l := linkHealth{c.Name, c.State, len(status.Topics), status.Lag}
	for _, t := range status.Topics {
		for _, p := range t.Partitions {
			if p.Lag < 0 {
				l.Lag = -1
			}
		}
	}
	h.Links = append(h.Links, l)
}

func (h *Health) showLinks(w io.Writer) {
	for _, l := range h.Links {
		lag := display.Plural(l.Lag, "offset") + " behind"
		if l.Lag < 0 {
			lag = "lag unknown"
		}
		fmt.Fprintf(w, "Link         %s, %s, %s, %s\n", l.Name, l.State, display.Plural(int64(l.Topics), "topic"), lag)
	}
}
