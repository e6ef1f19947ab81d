package kafkasink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/serde"
)

const (
	// recheckAfter is how long the deletion of a remote schema can go unnoticed.
	recheckAfter = 5 * time.Minute
	// retryExportAfter is how long a failure is reported without another attempt.
	retryExportAfter = time.Second
)

// exporter finds the remote ids of local schemas. It is safe for concurrent use.
type exporter struct {
	sink.Env
	remote  remoteRegistry
	turn    chan struct{} // held during an export, so that versions are registered in order
	results sync.Map      // from exportKey to exportResult
}

// exportKey has the fingerprint because an import can reuse the id of a deleted schema.
type exportKey struct {
	id          int
	fingerprint string
	part        part
}

type exportResult struct {
	id    int
	err   error
	until time.Time
}

func (e *exporter) cached(key exportKey) (_ exportResult, current bool) {
	stored, _ := e.results.Load(key)
	result, _ := stored.(exportResult)
	return result, time.Now().Before(result.until)
}

// remoteID registers a schema if the remote registry lacks it. A known id stays in use during an outage of either
// registry. The records of a refused schema wait, because one missing permission would otherwise dead-letter a whole
// topic.
func (e *exporter) remoteID(ctx context.Context, local serde.Identity, p part, topic sink.TopicSubjects) (int, error) {
	key := exportKey{local.ID, local.Fingerprint, p}
	if last, current := e.cached(key); current || last.id != 0 && len(e.turn) > 0 {
		return last.id, last.err
	}
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	last, current := e.cached(key)
	if current {
		return last.id, last.err
	}
	id, err := (&export{e, map[schema.Reference]int{}}).run(ctx, local, p, topic)
	result := exportResult{id: id, until: time.Now().Add(recheckAfter)}
	switch _, refused := errors.AsType[*sink.Failure](err); {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case err == nil:
	case last.id != 0 && !refused:
		result.id = last.id
	default:
		result = exportResult{err: err, until: time.Now().Add(retryExportAfter)}
	}
	e.results.Store(key, result)
	return result.id, result.err
}

// export copies one schema, with the schemas that it references and those that precede it.
type export struct {
	*exporter
	versions map[schema.Reference]int // the remote numbers of referenced versions
}

func (e *export) run(ctx context.Context, local serde.Identity, p part, topic sink.TopicSubjects) (int, error) {
	from, err := e.readableSubject(ctx, local, p.localSubject(topic))
	if err != nil {
		return 0, err
	}
	to := p.subjectOf(e.Spec.Kafka.Topic)
	if e.Spec.Kafka.KeepSubjects {
		to = from
	}
	definition, err := e.definition(ctx, local.ID)
	if err != nil {
		return 0, err
	}
	found, err := e.remote.lookUp(ctx, to, definition)
	if err == nil && found.ID == 0 {
		if err = e.registerEarlier(ctx, from, to, local.ID, found.noSubject); err == nil {
			found, err = e.remote.register(ctx, to, local.ID, definition)
		}
	}
	if err == nil && found.encrypts() {
		err = blocked("remote subject %q has an encryption rule, which the sink cannot apply; choose another remote topic", to)
	}
	return found.ID, err
}

// readableSubject returns a subject through which the sink's creator may read a schema. Whoever can write a record could
// otherwise send any schema to another registry.
func (e *export) readableSubject(ctx context.Context, local serde.Identity, preferred string) (string, error) {
	for _, subject := range append([]string{preferred}, slices.Sorted(maps.Keys(local.Subjects))...) {
		if _, has := local.Subjects[subject]; has && e.AllowSubject(ctx, subject) == nil {
			return subject, nil
		}
	}
	return "", blocked("the sink's creator may not read schema %d; grant describe on its subject, or register it under %q too",
		local.ID, preferred)
}

// registerEarlier registers the versions of a local subject that precede a schema. Records arrive in any order, but a registry
// checks each schema against the previous one. A remote subject with an unrelated history is left unchanged.
func (e *export) registerEarlier(ctx context.Context, from, to string, id int, related bool) error {
	earlier, err := e.earlierVersions(ctx, from, id)
	if err != nil {
		return err
	}
	first := 0
	for i := len(earlier) - 1; i >= 0 && !related; i-- {
		var found remoteVersion
		definition, err := e.definition(ctx, earlier[i].ID)
		if err == nil {
			found, err = e.remote.lookUp(ctx, to, definition)
		}
		if err != nil {
			return unlessBlocked(err)
		}
		first, related = i+1, found.ID != 0
	}
	for i := first; related && i < len(earlier); i++ {
		if _, err := e.ensure(ctx, to, earlier[i].ID); err != nil {
			return unlessBlocked(err) // no record may need that version
		}
	}
	return nil
}

// earlierVersions returns none for a subject without a compatibility level, whose versions need not be related.
func (e *export) earlierVersions(ctx context.Context, subject string, id int) ([]registry.Version, error) {
	level, err := e.ask(ctx, &registry.Request{Op: registry.GetLevel, Subject: subject, Inherit: true})
	if err != nil || level.Setting == "NONE" {
		return nil, err
	}
	all, err := e.ask(ctx, &registry.Request{Op: registry.ListVersions, Subject: subject, Deleted: true})
	if err != nil {
		return nil, err
	}
	end := max(0, slices.IndexFunc(all.Versions, func(v registry.Version) bool { return v.ID == id }))
	return slices.DeleteFunc(slices.Clone(all.Versions[:end]), func(v registry.Version) bool { return v.Deleted }), nil
}

// ensure returns the version of a remote subject that has a local schema.
func (e *export) ensure(ctx context.Context, subject string, id int) (found remoteVersion, _ error) {
	definition, err := e.definition(ctx, id)
	if err == nil {
		found, err = e.remote.lookUp(ctx, subject, definition)
	}
	if err != nil || found.ID != 0 {
		return found, err
	}
	return e.remote.register(ctx, subject, id, definition)
}

// definition returns a local schema whose references have remote version numbers.
func (e *export) definition(ctx context.Context, id int) (d schema.Definition, _ error) {
	answer, err := e.ask(ctx, &registry.Request{Op: registry.GetID, ID: id})
	if err != nil {
		return d, err
	}
	d = answer.Source.Definition
	if answer.Source.Registered != "" { // the message indexes of Protobuf values refer to this form
		d.Text = answer.Source.Registered
	}
	d.References = slices.Clone(d.References)
	for i, to := range d.References {
		if d.References[i].Version, err = e.referenced(ctx, to); err != nil {
			return d, err
		}
	}
	return d, nil
}

// referenced returns the remote number of a local version, which keeps its subject.
func (e *export) referenced(ctx context.Context, to schema.Reference) (int, error) {
	if version, ok := e.versions[to]; ok {
		return version, nil
	}
	answer, err := e.ask(ctx, &registry.Request{Op: registry.GetVersion, Subject: to.Subject, Version: to.Version, Deleted: true})
	if err != nil {
		return 0, err
	}
	found, err := e.ensure(ctx, to.Subject, answer.Versions[0].ID)
	if err != nil {
		return 0, err
	}
	if found.Version == 0 {
		return 0, blocked("the remote registry does not show the versions of subject %q; let the user in kafka.schema_registry read it", to.Subject)
	}
	e.versions[to] = found.Version
	return found.Version, nil
}

func (e *export) ask(ctx context.Context, request *registry.Request) (*registry.Answer, error) {
	answer, err := e.Schemas.Ask(ctx, request)
	if err == nil && answer.Refusal != nil {
		err = answer.Refusal
	}
	if err != nil {
		return nil, fmt.Errorf("read the local schema registry: %w", err)
	}
	return answer, nil
}
