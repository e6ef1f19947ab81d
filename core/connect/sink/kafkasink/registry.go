package kafkasink

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// registrationRemedies has the statuses with which a registry refuses one schema or subject.
var registrationRemedies = map[int]string{
	http.StatusUnauthorized:        "register it there, or use credentials in kafka.schema_registry that may write the subject",
	http.StatusForbidden:           "register it there, or use credentials in kafka.schema_registry that may write the subject",
	http.StatusConflict:            "change the subject's compatibility level, or set kafka.keep_subjects for several record types",
	http.StatusUnprocessableEntity: "check the subject's mode, or deliver a view that encodes with another schema",
}

// remoteRegistry sends the requests of a serializer.
type remoteRegistry struct{ *outbound.Registry }

// remoteVersion is a version of a remote subject. Its ID is 0 if it was not found.
type remoteVersion struct {
	ID      int `json:"id"`
	Version int `json:"version"`
	RuleSet struct {
		Domain   []rule `json:"domainRules"`
		Encoding []rule `json:"encodingRules"`
	} `json:"ruleSet"`

	noSubject bool
}

type rule struct {
	Type     string `json:"type"`
	Disabled bool   `json:"disabled"`
}

// encrypts reports whether consumers expect ciphertext.
func (v remoteVersion) encrypts() bool {
	return slices.ContainsFunc(slices.Concat(v.RuleSet.Domain, v.RuleSet.Encoding), func(r rule) bool {
		return strings.HasPrefix(r.Type, "ENCRYPT") && !r.Disabled
	})
}

// blocked describes a schema whose records must wait for a user. Other records continue.
func blocked(format string, args ...any) error {
	return &sink.Failure{Scope: sink.ScopeRecord, Err: fmt.Errorf(format, args...)}
}

func unlessBlocked(err error) error {
	if _, ok := errors.AsType[*sink.Failure](err); ok {
		return nil
	}
	return err
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// probe checks the URL and the credentials. The subject need not exist, and the sink may never need it.
func (r remoteRegistry) probe(ctx context.Context, subject string) error {
	err := r.Get(ctx, new([]int), "%s/versions", subjectPath(subject))
	if refusal, ok := errors.AsType[*outbound.RegistryError](err); ok &&
		(refusal.Code == registry.SubjectNotFound || refusal.Status == http.StatusForbidden) {
		return nil
	}
	return err
}

// lookUp needs only the permission to read. It leaves it to register to report a refused schema or subject.
func (r remoteRegistry) lookUp(ctx context.Context, subject string, d schema.Definition) (found remoteVersion, _ error) {
	err := r.Post(ctx, subjectPath(subject), d, &found)
	if refusal, ok := errors.AsType[*outbound.RegistryError](err); ok &&
		slices.Contains([]int{http.StatusNotFound, http.StatusForbidden, http.StatusUnprocessableEntity}, refusal.Status) {
		return remoteVersion{noSubject: refusal.Code == registry.SubjectNotFound}, nil
	}
	return found, err
}

// register returns a Version of 0 if the registry does not show it.
func (r remoteRegistry) register(ctx context.Context, subject string, localID int, d schema.Definition) (added remoteVersion, _ error) {
	err := r.Post(ctx, subjectPath(subject)+"/versions", d, &added)
	switch refusal, refused := errors.AsType[*outbound.RegistryError](err); {
	case refused && registrationRemedies[refusal.Status] != "":
		return added, blocked("remote subject %q refused schema %d with %w; %s", subject, localID, refusal, registrationRemedies[refusal.Status])
	case err != nil:
		return added, err
	case added.ID <= 0:
		return added, errors.New("the remote schema registry returned no id; check kafka.schema_registry.url")
	}
	found, err := r.lookUp(ctx, subject, d) // many registries return only the id
	if found.ID == 0 {
		return added, err
	}
	return found, err
}
