package admin

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// progressWait bounds the wait for what other brokers say of a derivation.
const progressWait = 2 * time.Second

// derived is how far a derivation has come, and what its stages did.
type derived struct {
	progress []derive.Progress
	stages   shape.StageReport
}

// askDerived asks the other brokers about a derivation and the partitions of its source that they lead; begun is as in
// peerapi.Derivation. The error is one of a broker that has answered: others may have nothing to say.
func (svc *Derivations) askDerived(ctx context.Context, id uint64, begun bool) (d derived, err error) {
	if svc.Leaders.Peers == nil {
		return d, nil
	}
	var mu sync.Mutex // covers d and err
	var wait sync.WaitGroup
	for _, other := range svc.Fresh.Others() {
		wait.Go(func() {
			var answer peerapi.DerivedInstances
			q := remote.Question{Call: peerapi.CallDerivationInstances, Message: &peerapi.Derivation{ID: id, Begun: begun}, Repeatable: true}
			into := peerapi.Message(&answer)
			if !svc.Meta.Image().Upgraded() {
				q.Call, into = peerapi.CallDerivation, &answer.Derived
			}
			_, failure := svc.Leaders.Call(ctx, other, q, into)
			mu.Lock()
			defer mu.Unlock()
			if failure != nil && !q.MayRepeat(failure) {
				err = failure
			}
			d.stages.Add(shape.StageReport{Failures: answer.Failures, Stats: answer.Stats})
			for _, p := range answer.Partitions {
				d.progress = append(d.progress, derive.Progress{
					Partition: p.Partition, NextOffset: p.NextOffset, Lag: p.Lag, Err: p.Err, Led: true, First: p.First, Last: p.Last,
				})
			}
		})
	}
	wait.Wait()
	return d, err
}

// derivedOf is how far a derivation has come in each partition of its source, as the broker says that leads it, and what its
// stages did at all brokers. err is why its pipeline cannot be loaded here.
func (svc *Derivations) derivedOf(ctx context.Context, id uint64) (d derived, err error) {
	progress, err := svc.Manager.Progress(id)
	ctx, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	told, _ := svc.askDerived(ctx, id, false) // of what is not told, this broker says what it knows
	for _, p := range told.progress {
		n, found := slices.BinarySearchFunc(progress, p.Partition, func(own derive.Progress, number int32) int { return int(own.Partition - number) })
		switch {
		case !found:
			progress = slices.Insert(progress, n, p)
		case !progress[n].Led:
			progress[n] = p
		}
	}
	p := svc.Manager.Pipeline(id) // last: what failed before the offsets above is in it
	d = derived{progress, shape.StageReport{Failures: shape.Failures(p.Failures()), Stats: shape.Stats(p.Stats())}}
	d.stages.Add(told.stages)
	return d, err
}

// Settled says which replaced versions of derivations are needed no longer, at whichever broker.
func (svc *Derivations) Settled() []metadata.SettleDerivation {
	if svc.Leaders.Peers == nil {
		return svc.drains.settle(svc.Lifetime, svc, svc.Manager.Settled(nil))
	}
	told := map[uint64][]derive.Progress{}
	for _, d := range metadata.StepsOf(svc.Meta.Image().Running()) {
		if len(d.Retired) == 0 {
			continue
		}
		all, _ := svc.derivedOf(svc.Lifetime, d.ID)
		told[d.ID] = slices.DeleteFunc(all.progress, func(p derive.Progress) bool { return !p.Led })
	}
	return svc.drains.settle(svc.Lifetime, svc, svc.Manager.Settled(told))
}
