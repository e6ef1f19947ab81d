package client

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// Deployments changes several steps of a flow together, so that each record passes the old flow or the new one. Begin a
// deployment, renew it several times per lease, switch, and end it.
type Deployments struct{ Client *Client }

// Latest describes the most recent deployment.
func (d Deployments) Latest(ctx context.Context) (*api.Deployment, error) {
	out := new(api.Deployment)
	if err := d.Client.doJSON(ctx, get("get the latest deployment", "/v1/deployments/latest"), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Flow returns the graph of what feeds what, as far as the caller may see it.
func (d Deployments) Flow(ctx context.Context) (*api.Flow, error) {
	out := new(api.Flow)
	if err := d.Client.doJSON(ctx, get("get the flow", "/v1/flow"), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Problems lists the stored stages that the broker would refuse, and the masks that writers bypass.
func (d Deployments) Problems(ctx context.Context) ([]api.FlowProblem, error) {
	out, r := new(api.Flow), get("check the flow", "/v1/flow")
	r.query = url.Values{"check": {"true"}}
	err := d.Client.doJSON(ctx, r, nil, out)
	return out.Problems, err
}

// Copies lists the places in the flow that hold a field of a topic, or its whole records if field is empty.
func (d Deployments) Copies(ctx context.Context, topic, field string) (*api.FieldCopies, error) {
	out, r := new(api.FieldCopies), get("list the copies of topic "+topic, "/v1/topics/"+seg(topic)+"/copies")
	if field != "" {
		r.query = url.Values{"field": {field}}
	}
	if err := d.Client.doJSON(ctx, r, nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Begin takes the lease. It fails with CodeVersionConflict while another deployment is active.
func (d Deployments) Begin(ctx context.Context, start api.DeploymentStart) (*api.Deployment, error) {
	out := new(api.Deployment)
	if err := d.Client.doJSON(ctx, post("begin a deployment", "/v1/deployments"), start, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Renew extends the lease. It fails with CodeVersionConflict if the deployment has ended.
func (d Deployments) Renew(ctx context.Context, id uint64) error {
	r := onDeployment(id, "renew")
	r.repeatable = true
	return d.Client.doJSON(ctx, r, nil, nil)
}

// switchWait is how long a switch may wait for steps that are catching up.
const switchWait = time.Hour

// Switch makes all changes or none. It fails with CodeDeploymentBlocked if a step keeps the flows from being separated.
// Use ctx to limit the wait for a backlog.
func (d Deployments) Switch(ctx context.Context, id uint64, s api.DeploymentSwitch) (*api.DeploymentResult, error) {
	r, out := onDeployment(id, "switch"), new(api.DeploymentResult)
	r.wait = switchWait
	if err := d.Client.doJSON(ctx, r, s, out); err != nil {
		return nil, err
	}
	return out, nil
}

// End gives the lease up.
func (d Deployments) End(ctx context.Context, id uint64) error {
	r := onDeployment(id, "end")
	r.repeatable = true
	return d.Client.doJSON(ctx, r, nil, nil)
}

func onDeployment(id uint64, action string) call {
	return post(fmt.Sprintf("%s deployment %d", action, id), fmt.Sprintf("/v1/deployments/%d/%s", id, action))
}
