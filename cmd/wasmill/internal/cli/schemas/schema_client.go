package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/core/schema"
)

// Registry calls the schema registry of the chosen cluster.
type Registry struct {
	client *sr.Client
	http   *http.Client
}

// NewRegistry returns a client for the cluster that a has chosen.
func NewRegistry(a *env.Env) (*Registry, error) {
	o, err := a.ClientOptions()
	if err != nil {
		return nil, err
	}
	r := &Registry{http: &http.Client{Timeout: o.Timeout, Transport: &http.Transport{TLSClientConfig: o.TLS}}}
	prepare := func(req *http.Request) (err error) {
		req.URL.RawQuery, _ = req.Context().Value(registryQuery{}).(string)
		token := o.Token
		if o.TokenSource != nil {
			token, err = o.TokenSource(req.Context())
		}
		if token = strings.TrimSpace(token); token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		return err
	}
	r.client, err = sr.NewClient(sr.URLs(append([]string{o.Server}, o.Others...)...), sr.HTTPClient(r.http),
		sr.UserAgent(o.UserAgent), sr.PreReq(prepare))
	return r, err
}

// Close releases the connections.
func (r *Registry) Close() { r.http.CloseIdleConnections() }

// registryQuery is the context key of a query, which sr.Client.Do would escape as a part of the path.
type registryQuery struct{}

// Do sends a request. in may be nil.
func (r *Registry) Do(ctx context.Context, method, path string, in, out any) error {
	path, query, _ := strings.Cut(path, "?")
	err := r.client.Do(context.WithValue(ctx, registryQuery{}, query), method, path, in, out)
	refusal, refused := errors.AsType[*sr.ResponseError](err)
	if refused && refusal.Message == "" { // the response is not the registry's
		refusal.Message = fmt.Sprintf("%s %s did not reach the schema registry (HTTP status %d)", method, path, refusal.StatusCode)
		if strings.Contains(path, "%2F") {
			refusal.Message += "; a proxy must not decode %2F in paths"
		}
	}
	if refused && refusal.StatusCode == http.StatusNotFound {
		return fmt.Errorf("%w: %w", ErrNotInRegistry, err)
	}
	return err
}

// ErrNotInRegistry wraps a response with status 404.
var ErrNotInRegistry = errors.New("schema registry")

// SubjectPath is the URL path of a subject.
func SubjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// compile gets the schema with an id, and those that it references.
func (r *Registry) compile(ctx context.Context, id int) (*schema.Schema, error) {
	var d schema.Definition
	if err := r.Do(ctx, http.MethodGet, "/schemas/ids/"+strconv.Itoa(id), nil, &d); err != nil {
		return nil, err
	}
	source, err := schema.Resolve(d, func(to schema.Reference) (d schema.Definition, err error) {
		path := fmt.Sprintf("%s/versions/%d?deleted=true", SubjectPath(to.Subject), to.Version)
		err = r.Do(ctx, http.MethodGet, path, nil, &d)
		return d, err
	})
	if err != nil {
		return nil, err
	}
	compiled, err := schema.CompileStored(source)
	if err != nil {
		return nil, err
	}
	return compiled, compiled.Unusable()
}
