package resource

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	leasePoll = 200 * time.Millisecond
	// maxLeaseWait bounds the wait for the deployments of others.
	maxLeaseWait = 15 * time.Minute
)

// ErrOvertaken means that another deployment has begun since the cluster was read.
var ErrOvertaken = errors.New("another deployment has begun")

// Lease keeps other runs from changing a cluster.
type Lease struct {
	deployments client.Deployments
	warn        func(string)
	latest      api.Deployment // as of the last AwaitIdle

	id      uint64 // 0 unless it is held
	renewed atomic.Pointer[time.Time]
	stop    func()
}

// NewLease returns a lease that is not held. warn tells the user about waits.
func NewLease(c *Cluster, warn func(string)) *Lease {
	return &Lease{deployments: client.Deployments{Client: c.Client}, warn: warn}
}

// Observe reads the state of the cluster's deployments. With wait, it returns when none is active.
func (l *Lease) Observe(ctx context.Context, wait bool) error {
	for began := time.Now(); ; {
		latest, err := l.deployments.Latest(ctx)
		if client.IsCode(err, errcode.NotFound) || err == nil && !latest.Supported {
			return errors.New("the cluster is older than release 0.5.0; upgrade all brokers and finalize the upgrade, then retry")
		} else if err != nil {
			return err
		}
		if l.latest = *latest; !wait || !latest.Active {
			return nil
		}
		other := fmt.Sprintf("deployment %d", latest.ID)
		if latest.Principal != "" {
			other += " of " + latest.Principal
		}
		if time.Since(began) > maxLeaseWait {
			return fmt.Errorf("%s is still in progress; nothing was changed", other)
		}
		l.warn("waiting for " + other + " to end")
		select {
		case <-time.After(leasePoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Take takes the lease unless it is held already. It returns ErrOvertaken if the cluster may have changed since Observe.
func (l *Lease) Take(ctx context.Context) error {
	if l.id != 0 {
		return nil
	}
	began := time.Now()
	d, err := l.deployments.Begin(ctx, api.DeploymentStart{After: &l.latest.ID})
	switch {
	case client.IsCode(err, errcode.VersionConflict):
		return ErrOvertaken
	case forbidden(err): // such a caller can only register schemas
		return nil
	case err != nil:
		return err
	}
	l.id = d.ID
	l.renewed.Store(&began)
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for {
			select {
			case <-time.After(l.duration() / 5):
				_ = l.renew(ctx) // Check reports a lost lease
			case <-ctx.Done():
				return
			}
		}
	})
	l.stop = func() {
		cancel()
		renewing.Wait()
	}
	return nil
}

// Await waits until it can take the lease.
func (l *Lease) Await(ctx context.Context) error {
	for {
		err := l.Observe(ctx, true)
		if err == nil {
			err = l.Take(ctx)
		}
		if !errors.Is(err, ErrOvertaken) {
			return err
		}
	}
}

func (l *Lease) duration() time.Duration { return time.Duration(l.latest.LeaseMS) * time.Millisecond }

func (l *Lease) renew(ctx context.Context) error {
	began := time.Now()
	err := l.deployments.Renew(ctx, l.id)
	if err == nil {
		l.renewed.Store(&began)
	}
	return err
}

// Check fails if the lease is lost, for example because the process was suspended. It precedes each change that is not
// part of the switch, which the cluster checks itself.
func (l *Lease) Check(ctx context.Context) error {
	if l.id == 0 || time.Since(*l.renewed.Load()) < l.duration()/2 {
		return nil
	}
	return l.renew(ctx)
}

// Switch makes changes together.
func (l *Lease) Switch(ctx context.Context, s api.DeploymentSwitch) (*api.DeploymentResult, error) {
	return l.deployments.Switch(ctx, l.id, s)
}

// Release gives the lease up, even if ctx has ended. After a failure, the lease expires by itself.
func (l *Lease) Release(ctx context.Context) {
	if l.id == 0 {
		return
	}
	l.stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.duration()/2)
	defer cancel()
	_ = l.deployments.End(ctx, l.id)
	l.id = 0
}
