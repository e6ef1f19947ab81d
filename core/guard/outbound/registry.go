package outbound

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// RegistryConnections is how many requests a Registry sends at a time.
	RegistryConnections = 4
	// MaxRegistryBytes bounds a response. It is the capacity of the local registry.
	MaxRegistryBytes = 32 << 20

	// registryAttempts bounds the attempts of a request that exceeds a rate limit.
	registryAttempts = 3
	registryTimeout  = 10 * time.Second
)

// Registry is a client of a schema registry with Confluent's API. Unlike franz-go's client, it bounds the responses. It is
// safe for concurrent use.
type Registry struct {
	client        *http.Client
	url           string
	authorization string
	sent          Secrets
}

// CheckRegistry validates the registry of a definition, which may be nil.
func CheckRegistry(r *api.SchemaRegistry) error {
	if r == nil {
		return nil
	}
	u, err := ParseURL(r.URL)
	switch {
	case err != nil:
		return invalid("schema_registry.url: %s", errcode.From(err).Detail)
	case r.TLS != nil && u.Scheme != "https":
		return invalid("schema_registry.tls needs an https URL")
	case r.User != "" && r.PasswordSecret == "":
		return invalid("schema_registry.user needs password_secret")
	}
	return CheckTLS(r.TLS)
}

// NewRegistry does not connect yet. The caller must call Close.
func NewRegistry(d *Dialer, settings *api.SchemaRegistry, s Secrets) (*Registry, error) {
	config, err := TLSConfig(settings.TLS, s)
	if err != nil {
		return nil, err
	}
	r := &Registry{
		client: d.HTTPClient(HTTPOptions{Connections: RegistryConnections, Timeout: registryTimeout, TLS: config}),
		url:    strings.TrimSuffix(settings.URL, "/"),
	}
	password := s[settings.PasswordSecret]
	if settings.User != "" {
		r.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(settings.User+":"+password))
	} else if password != "" {
		r.authorization = "Bearer " + password
	}
	r.sent = Secrets{"password": password, "authorization": r.authorization}
	return r, nil
}

// Close closes the idle connections.
func (r *Registry) Close() { r.client.CloseIdleConnections() }

// RegistryError is a response other than the requested document.
type RegistryError struct {
	Status  int    `json:"-"`
	Code    int    `json:"error_code"` // 0 if the body is not in Confluent's format
	Message string `json:"message"`    // without credentials

	retryAfter time.Duration
}

func (e *RegistryError) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("status %d", e.Status)
	}
	return fmt.Sprintf("status %d (%.300q)", e.Status, e.Message)
}

// Get decodes the response for a formatted path. The error may wrap a *RegistryError.
func (r *Registry) Get(ctx context.Context, into any, format string, args ...any) error {
	return r.do(ctx, http.MethodGet, fmt.Sprintf(format, args...), nil, into)
}

// Post sends a document and decodes the response. The error may wrap a *RegistryError.
func (r *Registry) Post(ctx context.Context, path string, document, into any) error {
	body, err := json.Marshal(document)
	if err != nil {
		return err
	}
	return r.do(ctx, http.MethodPost, path, body, into)
}

func (r *Registry) do(ctx context.Context, method, path string, body []byte, into any) error {
	for attempt := 1; ; attempt++ {
		err := r.attempt(ctx, method, path, body, into)
		refusal, ok := errors.AsType[*RegistryError](err)
		if !ok || refusal.Status != http.StatusTooManyRequests || attempt == registryAttempts {
			return err
		}
		pause := backoff.New(max(refusal.retryAfter, time.Second), registryTimeout)
		if !pause.Wait(ctx.Done()) {
			return err
		}
	}
}

func (r *Registry) attempt(ctx context.Context, method, path string, body []byte, into any) error {
	request, err := http.NewRequestWithContext(ctx, method, r.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	}
	if r.authorization != "" {
		request.Header.Set("Authorization", r.authorization)
	}
	response, err := r.client.Do(request) //nolint:bodyclose // ReadBody closes it
	if refusal, ok := errors.AsType[*errcode.Error](err); ok {
		return refusal
	}
	if err != nil {
		return registryFailed("is unreachable: %w", err)
	}
	text, complete, err := ReadBody(response, MaxRegistryBytes)
	switch {
	case err != nil:
		return registryFailed("did not complete its response: %w", err)
	case !complete:
		return registryFailed("has more than %d bytes of schemas", MaxRegistryBytes)
	case response.StatusCode == http.StatusOK && json.Unmarshal(text, into) == nil:
		return nil
	}
	pause, _ := RetryAfter(response.Header, time.Now())
	refusal := &RegistryError{Status: response.StatusCode, retryAfter: pause}
	_ = json.Unmarshal(text, refusal) // a proxy may respond with HTML
	refusal.Message = r.sent.Scrub(refusal.Message)
	return registryFailed("gave an unexpected response with %w; check the URL and credentials in schema_registry", refusal)
}

func registryFailed(format string, args ...any) error {
	return errcode.New(errcode.RemoteFailed, "the remote schema registry "+format, args...)
}
