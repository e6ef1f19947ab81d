package resource

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
)

const defaultCompatibility = "BACKWARD"

// Registry holds the global settings of the schema registry. It has a live form only if they differ from the defaults.
type Registry struct {
	Compatibility string `json:"compatibility,omitempty" enum:"BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE NONE"`
}

func listRegistry(ctx context.Context, c *Cluster) ([]Resource, error) {
	level, err := c.compatibility(ctx, "")
	if err != nil || level == defaultCompatibility {
		return nil, err
	}
	return []Resource{&Registry{level}}, nil
}

// Key implements Resource.
func (r *Registry) Key() string { return "" }

// Load implements Resource.
func (r *Registry) Load(*Report) { r.Compatibility = cmp.Or(r.Compatibility, defaultCompatibility) }

// Needs implements Resource.
func (r *Registry) Needs() []Need { return nil }

// Plan implements Resource.
func (r *Registry) Plan(_ context.Context, p *Planning) error {
	p.Satisfied = true
	p.require("alter", "cluster", "")
	p.compare("", cmp.Or[Resource](p.Live, &Registry{defaultCompatibility}), r)
	return nil
}

// Put implements Resource.
func (r *Registry) Put(ctx context.Context, c *Cluster, _ Resource) error {
	return c.setCompatibility(ctx, "", r.Compatibility)
}

// Delete implements Resource.
func (r *Registry) Delete(ctx context.Context, c *Cluster) error {
	return c.setCompatibility(ctx, "", "")
}

func settingPath(setting, subject string) string {
	if subject == "" {
		return "/" + setting
	}
	return "/" + setting + "/" + url.PathEscape(subject)
}

// compatibility returns a subject's own level or "". For the subject "" it returns the global level.
func (c *Cluster) compatibility(ctx context.Context, subject string) (string, error) {
	var result struct {
		Level string `json:"compatibilityLevel"`
	}
	err := c.registry.Do(ctx, http.MethodGet, settingPath("config", subject), nil, &result)
	if subject != "" && errors.Is(err, schemas.ErrNotInRegistry) {
		return "", nil
	}
	return result.Level, err
}

// setCompatibility removes the setting if level is "".
func (c *Cluster) setCompatibility(ctx context.Context, subject, level string) error {
	path := settingPath("config", subject)
	if level == "" {
		return c.registry.Do(ctx, http.MethodDelete, path, nil, new(any))
	}
	return c.registry.Do(ctx, http.MethodPut, path, map[string]string{"compatibility": level}, new(any))
}

// mode returns the mode that applies to a subject.
func (c *Cluster) mode(ctx context.Context, subject string) (string, error) {
	var result struct {
		Mode string `json:"mode"`
	}
	err := c.registry.Do(ctx, http.MethodGet, settingPath("mode", subject)+"?defaultToGlobal=true", nil, &result)
	return result.Mode, err
}

// errUnregistered means that a version is not in the registry.
var errUnregistered = errors.New("a referenced schema version is not registered, and the registry already has a later one; " +
	"reference a registered version")

// registryRefusal returns the message of an error that is the registry's verdict on a request.
func registryRefusal(err error) (message string, ok bool) {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		return e.Message, e.StatusCode < http.StatusInternalServerError
	}
	return errUnregistered.Error(), errors.Is(err, errUnregistered)
}
