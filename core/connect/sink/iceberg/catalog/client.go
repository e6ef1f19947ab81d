// Package catalog is a client of the Iceberg REST catalog API, for one table of format version 2.
package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/guard/outbound"
)

// maxResponseBytes bounds a table's metadata.
const maxResponseBytes = 64 << 20

// maxRetryAfter bounds the pause that a catalog can request.
const maxRetryAfter = 5 * time.Minute

// Vending says whether a client asks the catalog for access to the store. A catalog that cannot vend credentials may
// refuse every request that asks.
type Vending uint8

// The kinds of Vending.
const (
	VendingRequired Vending = iota
	VendingOptional         // the client asks until the catalog refuses
	VendingOff
)

// Client is not safe for concurrent use.
type Client struct {
	HTTP      *http.Client
	URL       string // without /v1
	Warehouse string
	Namespace []string
	Name      string
	Token     string
	SigV4     *SigV4 // replaces Token
	Headers   http.Header
	Secrets   outbound.Secrets // that a refusal must not repeat
	Vending   Vending

	tokens *outbound.TokenSource // nil without OAuth
	config map[string]string     // nil before the first request
	// throttled is the last refusal with a Retry-After header. No request is sent before retryAt.
	throttled error
	retryAt   time.Time
}

// Error is a refusal by the catalog.
type Error struct {
	Status  int
	Message string
}

func (e *Error) Error() string {
	text := strings.TrimSuffix(fmt.Sprintf("the catalog responded with status %d: %.300s", e.Status, e.Message), ": ")
	if e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden {
		text += "; check the sink's token_secret, oauth or sigv4, and its permissions in the catalog"
	}
	return text
}

// HasStatus reports whether err is an *Error with a status.
func HasStatus(err error, status int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == status
}

// call sends a GET, or a POST if there is a body.
func (c *Client) call(ctx context.Context, path string, body, result any) error {
	if time.Now().Before(c.retryAt) {
		return c.throttled
	}
	err := c.send(ctx, path, body, result, c.Vending != VendingOff)
	if c.Vending == VendingOptional && (HasStatus(err, http.StatusBadRequest) || HasStatus(err, http.StatusForbidden)) {
		if err = c.send(ctx, path, body, result, false); err == nil {
			c.Vending = VendingOff
		}
	}
	return err
}

func (c *Client) send(ctx context.Context, path string, body, result any, vend bool) (err error) {
	method, content := http.MethodGet, []byte(nil)
	if body != nil {
		if content, err = json.Marshal(body); err != nil {
			return err
		}
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+"/v1/"+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	request.Header = http.Header{"User-Agent": {"wasmill"}, "Content-Type": {"application/json"}}
	if vend {
		request.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	}
	maps.Copy(request.Header, c.Headers)
	token, err := c.authorize(request, content)
	if err != nil {
		return err
	}
	response, err := c.HTTP.Do(request) //nolint:bodyclose // ReadBody closes it
	if err != nil {
		return outbound.WithTLSRemedy(err)
	}
	c.reportStatus(token, response.StatusCode)
	content, complete, err := outbound.ReadBody(response, maxResponseBytes)
	switch {
	case err != nil:
		return fmt.Errorf("read the catalog's response: %w", err)
	case response.StatusCode/100 != 2:
		return c.throttle(response, c.refusal(response.StatusCode, content, token))
	case !complete:
		return fmt.Errorf("the catalog's response exceeds %d MiB; expire the table's snapshots", maxResponseBytes>>20)
	case result == nil:
		return nil
	}
	if err := json.Unmarshal(content, result); err != nil {
		return fmt.Errorf("the response is not that of an Iceberg REST catalog: %w", err)
	}
	return nil
}

// throttle obeys the Retry-After header of a response, and returns the refusal.
func (c *Client) throttle(response *http.Response, refusal error) error {
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode < http.StatusInternalServerError {
		return refusal
	}
	pause, _ := outbound.RetryAfter(response.Header, time.Now())
	c.throttled, c.retryAt = refusal, time.Now().Add(min(pause, maxRetryAfter))
	return refusal
}

func (c *Client) refusal(status int, content []byte, token string) error {
	var parsed struct {
		Error   struct{ Message string }
		Message string // AWS refuses a signature in this form, and quotes the signed headers
	}
	_ = json.Unmarshal(content, &parsed) // a proxy's response has no message
	return &Error{status, c.Secrets.Scrub(outbound.Secrets{"token": token}.Scrub(cmp.Or(parsed.Error.Message, parsed.Message)))}
}

// Connect reads the catalog's configuration, unless it has done so.
func (c *Client) Connect(ctx context.Context) error {
	if c.config != nil {
		return nil
	}
	path := "config"
	if c.Warehouse != "" {
		path += "?warehouse=" + url.QueryEscape(c.Warehouse)
	}
	var result struct{ Defaults, Overrides map[string]string }
	if err := c.call(ctx, path, nil, &result); err != nil {
		// Not wrapped: a 404 here does not mean that the table is missing.
		return fmt.Errorf("read the catalog's configuration: %s", err.Error())
	}
	c.config = map[string]string{}
	maps.Copy(c.config, result.Defaults)
	maps.Copy(c.config, result.Overrides)
	return nil
}

func (c *Client) namespacesPath() string {
	return strings.TrimPrefix(strings.Trim(c.config["prefix"], "/")+"/namespaces", "/")
}

func (c *Client) namespacePath() string {
	levels := make([]string, len(c.Namespace))
	for i, level := range c.Namespace {
		levels[i] = url.PathEscape(level)
	}
	return c.namespacesPath() + "/" + strings.Join(levels, cmp.Or(c.config["namespace-separator"], "%1F"))
}

func (c *Client) tablesPath() string { return c.namespacePath() + "/tables" }

func (c *Client) tablePath() string { return c.tablesPath() + "/" + url.PathEscape(c.Name) }

// Load returns the table's current state. A missing table is status 404.
func (c *Client) Load(ctx context.Context) (*Table, error) { return c.load(ctx, "refs") }

func (c *Client) load(ctx context.Context, snapshots string) (*Table, error) {
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	t := new(Table)
	if err := c.call(ctx, c.tablePath()+"?snapshots="+snapshots, nil, t); err != nil {
		return nil, fmt.Errorf("load the table: %w", err)
	}
	t.defaults = c.config
	return t, nil
}

// Create creates the table and its namespace, unless they exist.
func (c *Client) Create(ctx context.Context, schema *iceberg.Schema, spec iceberg.PartitionSpec) error {
	table := object{"name": c.Name, "schema": schema, "partition-spec": spec, "stage-create": false, "properties": object{"format-version": "2"}}
	err := c.createTable(ctx, table)
	if HasStatus(err, http.StatusNotFound) {
		for n := range c.Namespace {
			err = c.call(ctx, c.namespacesPath(), object{"namespace": c.Namespace[:n+1]}, nil) // the last one decides
		}
		if err == nil || HasStatus(err, http.StatusConflict) {
			err = c.createTable(ctx, table)
		}
	}
	if err != nil && !HasStatus(err, http.StatusConflict) {
		return fmt.Errorf("create the table: %w", err)
	}
	return nil
}

// createTable chooses a location below the namespace's if the catalog demands one, as AWS Glue does.
func (c *Client) createTable(ctx context.Context, table object) error {
	refusal := c.call(ctx, c.tablesPath(), table, nil)
	if !HasStatus(refusal, http.StatusBadRequest) || !strings.Contains(strings.ToLower(refusal.Error()), "location") {
		return refusal
	}
	var namespace struct{ Properties map[string]string }
	if c.call(ctx, c.namespacePath(), nil, &namespace) != nil || namespace.Properties["location"] == "" {
		return fmt.Errorf("%w; create the namespace with a location that the sink can read, or create the table", refusal)
	}
	table["location"] = strings.TrimRight(namespace.Properties["location"], "/") + "/" + c.Name
	return c.call(ctx, c.tablesPath(), table, nil)
}

type object = map[string]any

func (c *Client) update(ctx context.Context, t *Table, requirements, updates []object) error {
	requirements = append(requirements, object{"type": "assert-table-uuid", "uuid": t.UUID})
	return c.call(ctx, c.tablePath(), object{"requirements": requirements, "updates": updates}, nil)
}

// SetSchema makes a schema current, unless the table's has changed since t. A conflict is status 409.
func (c *Client) SetSchema(ctx context.Context, t *Table, fields []iceberg.NestedField, lastColumnID int) error {
	id := 0
	for _, s := range t.Schemas {
		id = max(id, s.ID+1)
	}
	err := c.update(ctx, t, []object{
		{"type": "assert-current-schema-id", "current-schema-id": t.CurrentSchemaID},
		{"type": "assert-last-assigned-field-id", "last-assigned-field-id": t.LastColumnID},
	}, []object{
		{"action": "add-schema", "schema": iceberg.NewSchemaWithIdentifiers(id, t.Schema().IdentifierFieldIDs, fields...), "last-column-id": lastColumnID},
		{"action": "set-current-schema", "schema-id": -1},
	})
	if err != nil {
		return fmt.Errorf("change the table's columns: %w", err)
	}
	return nil
}

// Append adds a snapshot to the main branch and sets properties, atomically, unless the branch has moved since t. A
// conflict is status 409.
func (c *Client) Append(ctx context.Context, t *Table, s Snapshot, properties map[string]string) error {
	ref := object{"action": "set-snapshot-ref", "ref-name": mainBranch, "type": "branch"}
	for key, value := range t.Refs[mainBranch] { // its retention settings
		ref[key] = value
	}
	ref["snapshot-id"] = s.ID
	err := c.update(ctx, t, []object{{"type": "assert-ref-snapshot-id", "ref": mainBranch, "snapshot-id": s.Parent}},
		[]object{{"action": "add-snapshot", "snapshot": s}, ref, {"action": "set-properties", "updates": properties}})
	if err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	return nil
}
