package cluster

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// examineConnectors looks for links, sinks and sources that fail, have halted or have a warning. A pause is no problem.
func (h *Health) examineConnectors(ctx context.Context, c *client.Client) error {
	all, err := client.AnyConnectors{Client: c}.List(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates connectors
		return nil
	}
	for _, found := range all {
		p := problem{What: string(found.Kind), Name: found.Name, Error: found.LastError, Since: found.ProblemSince}
		switch found.State {
		case api.ConnectorHalted:
			p.Remedy = fmt.Sprintf("It is halted. Correct the cause and run 'wasmill %s resume %s'.", p.What, p.Name)
			h.Problems = append(h.Problems, p)
		case api.ConnectorFailing:
			p.Remedy = fmt.Sprintf("See 'wasmill %s get %s'.", p.What, p.Name)
			h.Problems = append(h.Problems, p)
		}
		h.addLink(found)
		for _, warning := range found.Warnings {
			h.add(p.What, p.Name, warning)
		}
	}
	return err
}
