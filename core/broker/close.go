package broker

import (
	"context"
	"errors"
)

// InterruptModules ends the calls of modules under way, and those to come, unless they are short: for a shutdown that has
// waited. Their requests get SHUTTING_DOWN.
func (b *Broker) InterruptModules() { b.engine.Interrupt() }

// Close stops background work, closes the partitions after answering what they took, and releases
// the data directory. Every step is tried; the errors are joined. Idempotent.
func (b *Broker) Close(ctx context.Context) error { return b.close(ctx) }

func (b *Broker) shutdown(ctx context.Context) error {
	b.cancel()
	b.tasks.Wait() // the last pass of the reconciler is over: nothing starts any more
	if b.manager != nil {
		b.manager.Close()
	}
	b.catalog.HandOver(ctx)
	errs := []error{b.catalog.Close()}
	if b.journal != nil {
		errs = append(errs, b.journal.Close())
	}
	if b.state != nil {
		errs = append(errs, b.state.store.Close())
	}
	if b.meta != nil {
		errs = append(errs, b.meta.Close())
	}
	if b.engine != nil {
		errs = append(errs, b.engine.Close(ctx))
	}
	if b.member != nil && b.member.Node != nil { // after the groups that it serves
		errs = append(errs, b.member.Node.Close())
	}
	if b.stable != nil {
		errs = append(errs, b.stable.Close())
	}
	if b.dir != nil {
		errs = append(errs, b.dir.Close())
	}
	return errors.Join(errs...)
}
