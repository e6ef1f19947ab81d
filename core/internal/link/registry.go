package link

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/outbound"
	"github.com/wasmill/wasmill/core/internal/schema/registry"
)

const (
	// These are the limits of the local registry.
	maxRegistryBytes    = 32 << 20
	maxRegistryVersions = 50_000

	versionsPerPage = 1000
)

// remoteRegistry reads the source's schema registry. Unlike franz-go's client, it bounds the responses.
type remoteRegistry struct {
	client         *http.Client
	url            string
	user, password string
}

func newRemoteRegistry(r *api.SchemaRegistry, dialer *outbound.Dialer, secrets outbound.Secrets) (*remoteRegistry, error) {
	config, err := outbound.TLSConfig(r.TLS, secrets)
	if err != nil {
		return nil, err
	}
	return &remoteRegistry{
		client: dialer.HTTPClient(outbound.HTTPOptions{Connections: 2, Timeout: requestTimeout, TLS: config}),
		url:    strings.TrimSuffix(r.URL, "/"), user: r.User, password: secrets[r.PasswordSecret],
	}, nil
}

// errNoSchema is the registry's response for an unknown id.
var errNoSchema = errors.New("no such schema")

// get decodes a response of at most limit bytes, and returns its size.
func (r *remoteRegistry) get(ctx context.Context, path string, limit int, into any) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.url+path, nil)
	if err != nil {
		return 0, err
	}
	if r.user != "" {
		request.SetBasicAuth(r.user, r.password)
	} else if r.password != "" {
		request.Header.Set("Authorization", "Bearer "+r.password)
	}
	response, err := r.client.Do(request) //nolint:bodyclose // ReadBody closes it
	if refusal, ok := errors.AsType[*errcode.Error](err); ok {
		return 0, refusal
	}
	if err != nil {
		return 0, registryFailed("is unreachable: %w", err)
	}
	body, complete, err := outbound.ReadBody(response, int64(limit))
	var refusal registry.Refusal
	switch {
	case err != nil:
		return 0, registryFailed("did not complete its response: %w", err)
	case !complete:
		return 0, registryFailed("has more than %d bytes of schemas", maxRegistryBytes)
	case response.StatusCode == http.StatusOK && json.Unmarshal(body, into) == nil:
		return len(body), nil
	case json.Unmarshal(body, &refusal) == nil && refusal.Code == registry.SchemaNotFound:
		return 0, errNoSchema
	}
	return 0, registryFailed("gave an unexpected response with status %d; check its URL and credentials", response.StatusCode)
}

func registryFailed(format string, args ...any) error {
	return errcode.New(errcode.RemoteFailed, "the source's schema registry "+format, args...)
}

func (r *remoteRegistry) has(ctx context.Context, id int) (bool, error) {
	_, err := r.get(ctx, fmt.Sprintf("/schemas/ids/%d", id), maxRegistryBytes, &struct{}{})
	if errors.Is(err, errNoSchema) {
		return false, nil
	}
	return err == nil, err
}

// versionKey identifies a version. A subject that was deleted permanently can repeat a number with another id.
type versionKey struct {
	subject     string
	version, id int
}

// list returns all versions. A registry may return fewer per page than it is asked for, or ignore paging.
func (r *remoteRegistry) list(ctx context.Context, deleted bool) (map[versionKey]registry.Version, error) {
	all := map[versionKey]registry.Version{}
	for offset, room := 0, maxRegistryBytes; ; {
		var page []registry.Version
		size, err := r.get(ctx, fmt.Sprintf("/schemas?deleted=%t&offset=%d&limit=%d", deleted, offset, versionsPerPage), room, &page)
		if err != nil {
			return nil, err
		}
		before := len(all)
		for _, v := range page {
			all[versionKey{v.Subject, v.Version, v.ID}] = v
		}
		if len(all) == before {
			return all, nil
		}
		if len(all) > maxRegistryVersions {
			return nil, registryFailed("has more than %d schema versions", maxRegistryVersions)
		}
		offset, room = offset+len(page), room-size
	}
}
