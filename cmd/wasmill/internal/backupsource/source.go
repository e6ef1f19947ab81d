// Package backupsource reads a backup from a running cluster, and restores a topic into one, over HTTP.
package backupsource

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/offline/backup"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// sourceAttempts is how often a request is sent before the backup fails.
const sourceAttempts = 6

const (
	mediaJSON   = "application/json"
	mediaOctets = "application/octet-stream"
)

// Source calls the backup routes of a cluster. Unlike the Go client, it reads responses into the caller's buffer. It
// contacts only the given servers, which forward to the other brokers. Safe for concurrent use.
type Source struct {
	options client.Options
	servers []string
	current atomic.Int64 // index of the server to use
	http    *http.Client
}

// New uses the servers, token, TLS configuration, timeout and user agent of the options. Servers are URLs.
func New(o client.Options) *Source {
	return &Source{options: o, servers: append([]string{o.Server}, o.Others...), http: &http.Client{
		Transport:     &http.Transport{TLSClientConfig: o.TLS, MaxIdleConnsPerHost: backup.Parallelism + 1},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       o.Timeout,
	}}
}

// Close closes idle connections.
func (s *Source) Close() { s.http.CloseIdleConnections() }

type request struct {
	method, path string
	body         any // sent as JSON unless it is nil or a []byte
}

// Begin takes a consistent cut of the cluster.
func (s *Source) Begin(ctx context.Context) (*api.BackupSession, error) {
	body, err := s.call(ctx, nil, request{method: http.MethodPost, path: "/sessions"}, max(2, len(s.servers)))
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil, fmt.Errorf("the server does not support backups; check its address, or upgrade it: %s", refusal.Detail)
	}
	if err != nil {
		return nil, err
	}
	session := new(api.BackupSession)
	if json.Unmarshal(body, session) != nil || session.ID == "" || session.ExpiresMs < 1 {
		return nil, fmt.Errorf("start a backup: %w", client.ErrBadAnswer)
	}
	return session, nil
}

// Renew keeps a session from expiring.
func (s *Source) Renew(ctx context.Context, session string) error {
	path := "/sessions/" + url.PathEscape(session) + "/renew"
	_, err := s.call(ctx, nil, request{method: http.MethodPost, path: path}, len(s.servers))
	return err
}

// End releases a session.
func (s *Source) End(ctx context.Context, session string) error {
	_, err := s.call(ctx, nil, request{method: http.MethodDelete, path: "/sessions/" + url.PathEscape(session)}, 1)
	return err
}

// Read appends a partition's state, or a chunk of its records, to the empty buffer dst.
func (s *Source) Read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error) {
	return s.call(ctx, dst, request{http.MethodPost, "/read", q}, sourceAttempts)
}

// Module returns the module with a SHA-256 hash.
func (s *Source) Module(ctx context.Context, hash string) ([]byte, error) {
	return s.call(ctx, nil, request{method: http.MethodGet, path: "/modules/" + url.PathEscape(hash)}, sourceAttempts)
}

// Complete reports that a complete backup was stored.
func (s *Source) Complete(ctx context.Context, c api.BackupCompletion) error {
	_, err := s.call(ctx, nil, request{http.MethodPost, "/completions", c}, sourceAttempts)
	return unsupported(err, "the age of backups")
}

// BeginRestore creates a topic that clients cannot use yet, or finds that of an interrupted restore.
func (s *Source) BeginRestore(ctx context.Context, r api.TopicRestore) (*api.RestoringTopic, error) {
	topic := new(api.RestoringTopic)
	return topic, unsupported(s.restoreCall(ctx, "", r, topic), "restoring a topic")
}

// Restore appends batches if they begin at the end of a partition's log. It returns the log's offsets either way.
func (s *Source) Restore(ctx context.Context, topic uint64, partition int32, batches []byte) (at api.RestoredPartition, _ error) {
	// The transport may still read the body after the call has returned.
	err := s.restoreCall(ctx, fmt.Sprintf("/%d/partitions/%d", topic, partition), bytes.Clone(batches), &at)
	return at, err
}

// FinishRestore opens a restored topic to clients.
func (s *Source) FinishRestore(ctx context.Context, topic uint64, c api.RestoreCompletion) error {
	return s.restoreCall(ctx, fmt.Sprintf("/%d/finish", topic), c, nil)
}

func (s *Source) restoreCall(ctx context.Context, path string, body, response any) error {
	text, err := s.call(ctx, nil, request{http.MethodPost, "/restores" + path, body}, sourceAttempts)
	if err == nil && response != nil && json.Unmarshal(text, response) != nil {
		return fmt.Errorf("restore a topic: %w", client.ErrBadAnswer)
	}
	return err
}

// unsupported explains the error of a route that the server lacks.
func unsupported(err error, feature string) error {
	if client.IsCode(err, errcode.NotFound) {
		return fmt.Errorf("the server does not support %s; upgrade it", feature)
	}
	return err
}

// call appends the response to dst[:0]. After a temporary failure, it tries the next server.
func (s *Source) call(ctx context.Context, dst []byte, r request, attempts int) ([]byte, error) {
	for attempt, pause := 1, 100*time.Millisecond; ; attempt, pause = attempt+1, min(2*pause, 2*time.Second) {
		n := s.current.Load()
		body, err := s.send(ctx, dst[:0], s.servers[n], r)
		refusal, refused := errors.AsType[*client.Error](err)
		// A lost object of the tier store is retriable for consumers, but a backup continues without it.
		retry := refused && refusal.Retriable && refusal.Code != errcode.CorruptMessage ||
			errors.As(err, new(*client.ConnError)) && !errors.As(err, new(*tls.CertificateVerificationError))
		if !retry || attempt >= attempts {
			return body, err
		}
		s.current.CompareAndSwap(n, (n+1)%int64(len(s.servers)))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (s *Source) newRequest(ctx context.Context, server string, r request) (_ *http.Request, err error) {
	body, raw := r.body.([]byte)
	media := mediaOctets
	if !raw {
		media = mediaJSON
	}
	if !raw && r.body != nil {
		if body, err = json.Marshal(r.body); err != nil {
			return nil, err
		}
	}
	address := strings.TrimSuffix(server, "/") + "/v1/backup" + r.path
	req, err := http.NewRequestWithContext(ctx, r.method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", s.options.UserAgent)
	req.Header.Set("Content-Type", media)
	token := s.options.Token
	if s.options.TokenSource != nil {
		token, err = s.options.TokenSource(ctx)
	}
	if token = strings.TrimSpace(token); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return req, err
}

func (s *Source) send(ctx context.Context, dst []byte, server string, r request) ([]byte, error) {
	req, err := s.newRequest(ctx, server, r)
	if err != nil {
		return nil, err
	}
	resp, err := s.http.Do(req)
	if err != nil {
		dial, ok := errors.AsType[*net.OpError](err)
		return nil, &client.ConnError{Server: server, Sent: !ok || dial.Op != "dial", Err: errors.Unwrap(err)}
	}
	defer resp.Body.Close()
	length := int(min(max(resp.ContentLength, 0), backup.MaxObjectBytes))
	body := bytes.NewBuffer(slices.Grow(dst, length+bytes.MinRead))
	if _, err := body.ReadFrom(http.MaxBytesReader(nil, resp.Body, backup.MaxObjectBytes)); err != nil {
		return nil, &client.ConnError{Server: server, Sent: true, Err: err}
	}
	if resp.StatusCode/100 != 2 {
		return nil, refusalOf(resp.StatusCode, body.Bytes())
	}
	_, upload := r.body.([]byte) // its response is JSON
	if kind := resp.Header.Get("Content-Type"); resp.StatusCode == http.StatusOK && !upload && kind != mediaOctets {
		return nil, fmt.Errorf("%w: its content type is %q", client.ErrBadAnswer, kind)
	}
	return body.Bytes(), nil
}

func refusalOf(status int, body []byte) *client.Error {
	e := new(client.Error)
	if json.Unmarshal(body, e) != nil || e.Name == "" { // from a proxy
		*e = client.Error{
			Code: errcode.Unknown, Name: fmt.Sprint("HTTP_", status), Detail: fmt.Sprint("HTTP status ", status),
			Retriable: status >= http.StatusInternalServerError || status == http.StatusTooManyRequests,
		}
	}
	e.Status = status
	return e
}
