package setups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// skip is a malformed event at which a view or derivation has stopped, and which the test has skipped as an operator would.
type skip struct {
	step, source string
	event        int
}

// noteSkip reads the record at which a step has stopped. It fails unless the record is malformed.
func (r *flowRun) noteSkip(step, source string, partition int32, offset int64) error {
	records, err := consumeHTTP(r.run, source, append(make([]int64, partition), offset+1))
	if err != nil {
		return err
	}
	i := slices.IndexFunc(records, func(k *kgo.Record) bool { return k.Offset == offset })
	if i < 0 {
		return permanent{fmt.Errorf("%s has stopped at offset %d of %s/%d, which has no record", step, offset, source, partition)}
	}
	e, err := parseItem(string(records[i].Value))
	if err != nil || !e.malformed() {
		return permanent{fmt.Errorf("%s has stopped at event %d, which is not malformed", step, e.ID)}
	}
	if k := (skip{step, source, e.ID}); !slices.Contains(r.skips, k) {
		r.skips = append(r.skips, k)
	}
	return nil
}

// skipIn skips the record at which a derivation has paused.
func (r *flowRun) skipIn(d *client.Derivation) error {
	at := d.PausedRecord
	if err := r.noteSkip(d.Name, cmp.Or(at.Topic, d.Topic), at.Partition, at.Offset); err != nil {
		return fmt.Errorf("%w: %s", err, d.PauseReason)
	}
	change := client.DerivationChange{Skip: &client.RecordSkip{Topic: at.Topic, Partition: at.Partition, Offset: at.Offset}}
	_, err := r.client.AlterDerivation(r.ctx, d.Name, change)
	if err == nil {
		return nil
	}
	now, failure := r.client.Derivation(r.ctx, d.Name)
	if failure == nil && (now.PausedRecord == nil || *now.PausedRecord != *at) { // a kill has lost the response
		return nil
	}
	return cmp.Or(failure, err)
}

// skipInView reads the view of an outlet, if it has one, and skips each record that stops the read.
func (r *flowRun) skipInView(o *outlet) {
	if o.source == o.stored {
		return
	}
	name, ends := o.source.name, r.awaitEnds(o.stored)
	r.until("read "+name, func() error {
		_, stopped := consumeHTTP(r.run, name, ends)
		if !client.IsCode(stopped, client.CodeInvalidRecord) {
			return stopped
		}
		v, err := r.client.View(r.ctx, name)
		if r.heard(v); err == nil && v.Stop != nil {
			if err = r.noteSkip(name, o.stored.name, v.Stop.Partition, v.Stop.Offset); err == nil {
				err = client.Discards{Client: r.client}.SkipInView(r.ctx, name, api.ViewSkip{Partition: v.Stop.Partition, Offset: v.Stop.Offset})
			}
		}
		return cmp.Or(err, errors.New(stopped.Error()))
	})
}

// resumeBehindView resumes a sink that has halted at a record which its view now skips.
func (r *flowRun) resumeBehindView(o *outlet, state api.ConnectorState) (err error) {
	if state == api.ConnectorHalted && slices.ContainsFunc(r.skips, func(k skip) bool { return k.step == o.source.name }) {
		_, err = r.client.Sinks().Resume(r.ctx, o.source.name)
	}
	return err
}

// skipEverywhere skips the records at which the steps of the flow have stopped.
func (r *flowRun) skipEverywhere() {
	if !r.defaults || r.newest == 0 {
		return
	}
	r.until("skip in the derivations", func() error {
		all, err := r.client.Derivations(r.ctx)
		for _, d := range all {
			if err == nil && d.PausedRecord != nil && strings.HasPrefix(d.Name, r.name+"-") {
				err = r.skipIn(&d)
			}
		}
		return err
	})
	for _, o := range those(r.outlets, func(o *outlet) bool { return o.source != o.stored }) {
		r.skipInView(o)
		if o.kind != httpSink && o.kind != kafkaSink {
			continue
		}
		r.until("resume the sink of "+o.source.name, func() error {
			found, err := r.client.Sinks().Describe(r.ctx, o.source.name)
			if err != nil {
				return err
			}
			return r.resumeBehindView(o, found.State)
		})
	}
}
