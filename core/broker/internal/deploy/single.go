package deploy

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// Change makes the only change of a draft. If it affects the state of a derivation, it takes a deployment of its own, which is refused
// unless that state is empty.
func (s *Service) Change(ctx context.Context, principal string, caller Caller, draft *Draft) (metadata.Result, error) {
	only := &draft.entries[0]
	w := &switchover{Service: s, Request: Request{Draft: draft, Caller: caller}}
	var err error
	if w.set, err = w.compare(ctx); err != nil || len(w.set.kept) == 0 {
		return s.Changes.Serve(ctx, only.command, "")
	}
	err = s.switchAlone(ctx, principal, w.Request)
	if errcode.Is(err, errcode.DeploymentBlocked) {
		refusal := errcode.From(err)
		err = refusal.Reword("%s; allow_mixed (--allow-mixed) makes the change anyway", refusal.Detail)
	}
	if err != nil {
		return metadata.Result{}, err
	}
	return only.result, nil
}

// switchAlone takes the lease for one switch. It waits for another deployment as long as a lease can outlast its client.
func (s *Service) switchAlone(ctx context.Context, principal string, r Request) error {
	// The lease bypasses Changes, so that the audit log shows only the change itself.
	until, begin := time.Now().Add(s.Limits.Lease+time.Second), metadata.BeginDeployment{Principal: principal}
	lease, err := s.Meta.Propose(ctx, begin)
	for polls := backoff.New(firstPoll, lastPoll); errcode.Is(err, errcode.VersionConflict) && time.Now().Before(until) && polls.Wait(ctx.Done()); {
		if s.deployments().Active() == nil {
			lease, err = s.Meta.Propose(ctx, begin)
		}
	}
	if err != nil {
		return err
	}
	r.ID = lease.Deployment.ID
	err = s.Switch(ctx, r)
	_, _ = s.Meta.Propose(s.Lifetime, metadata.EndDeployment{ID: r.ID}) // otherwise it expires
	return err
}
