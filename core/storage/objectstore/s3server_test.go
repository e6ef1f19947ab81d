package objectstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const testBucket = "bucket"

// s3Server is the part of S3 that the backend uses. It stands in for a real store where a test simulates time or
// regions. Its connections are in memory, so it works in a synctest bubble.
type s3Server struct {
	// step is called for each 64 KiB that the server receives or sends.
	step func()
	// intercept may respond instead of the store, and then returns true.
	intercept func(http.ResponseWriter, *http.Request) bool

	mu      sync.Mutex
	objects map[string][]byte
	uploads map[string]map[string][]byte // parts by upload id and ETag
	nextID  int
}

// start returns a backend for the server, configured with the region.
func (s *s3Server) start(t *testing.T, region string) *S3 {
	s.objects, s.uploads = map[string][]byte{}, map[string]map[string][]byte{}
	listener := &pipeListener{accepted: make(chan net.Conn), closed: make(chan struct{}), step: s.step}
	server := &http.Server{Handler: s}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { check(t, server.Close()) })
	env := map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "not-a-secret", "AWS_REGION": region}
	return must(NewS3(S3Options{
		Location: "s3://" + testBucket + "/prefix", Endpoint: "http://127.0.0.1", Dial: listener.dial,
		Getenv: func(name string) string { return env[name] },
	}))(t)
}

func (s *s3Server) openUploads() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.uploads)
}

func refuse(w http.ResponseWriter, status int, code, more string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused</Message>%s</Error>", code, more)
}

func (s *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || s.intercept != nil && s.intercept(w, r) {
		return
	}
	digest := md5.Sum(body)
	valid := r.Method != http.MethodPut || r.Header.Get("Content-MD5") == base64.StdEncoding.EncodeToString(digest[:])
	if r.Header.Get("X-Amz-Trailer") != "" {
		body, valid = verifyTrailer(body)
	}
	if !valid {
		refuse(w, http.StatusBadRequest, "BadDigest", "")
		return
	}
	s.respond(r, body)(w) // the lock is not held while a connection is slow
}

func (s *s3Server) respond(r *http.Request, body []byte) func(http.ResponseWriter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key, query := strings.TrimPrefix(r.URL.Path, "/"+testBucket+"/"), r.URL.Query()
	id, etag := query.Get("uploadId"), "part-"+query.Get("partNumber")
	status, text := http.StatusOK, ""
	switch {
	case r.Method == http.MethodGet && query.Has("list-type"):
		text = s.listLocked(query.Get("prefix"))
	case r.Method == http.MethodGet && query.Has("uploads"):
		text = s.listUploadsLocked(query.Get("prefix"))
	case r.Method == http.MethodGet:
		if data, ok := s.objects[key]; ok {
			return func(w http.ResponseWriter) { http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data)) }
		}
		return func(w http.ResponseWriter) { refuse(w, http.StatusNotFound, "NoSuchKey", "") }
	case r.Method == http.MethodPut && id == "":
		s.objects[key] = body
	case r.Method == http.MethodPut && s.uploads[id] != nil:
		s.uploads[id][etag] = body
	case r.Method == http.MethodDelete && id == "":
		status = http.StatusNoContent
		delete(s.objects, key)
	case r.Method == http.MethodDelete:
		status = http.StatusNoContent
		delete(s.uploads, id)
	case query.Has("uploads"):
		s.nextID++
		id = fmt.Sprint(s.nextID, ":", key)
		s.uploads[id] = map[string][]byte{}
		text = fmt.Sprintf("<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case r.Method == http.MethodPost && s.completeLocked(key, id, body):
		text = "<CompleteMultipartUploadResult><Bucket>" + testBucket + "</Bucket></CompleteMultipartUploadResult>"
	default:
		status = http.StatusBadRequest
	}
	return func(w http.ResponseWriter) {
		w.Header().Set("ETag", etag)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, text)
	}
}

func (s *s3Server) listLocked(prefix string) string {
	var contents []string
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if strings.HasPrefix(key, prefix) {
			contents = append(contents, fmt.Sprintf(
				"<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
				key, len(s.objects[key]), time.Now().UTC().Format(time.RFC3339)))
		}
	}
	return "<ListBucketResult>" + strings.Join(contents, "") + "</ListBucketResult>"
}

func (s *s3Server) listUploadsLocked(prefix string) (text string) {
	for id := range s.uploads {
		if _, key, _ := strings.Cut(id, ":"); strings.HasPrefix(key, prefix) {
			text += fmt.Sprintf("<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", key, id)
		}
	}
	return "<ListMultipartUploadsResult>" + text + "</ListMultipartUploadsResult>"
}

func (s *s3Server) completeLocked(key, id string, body []byte) bool {
	var request struct{ Part []struct{ ETag string } }
	if s.uploads[id] == nil || xml.Unmarshal(body, &request) != nil {
		return false
	}
	var data []byte
	for _, part := range request.Part {
		data = append(data, s.uploads[id][part.ETag]...)
	}
	s.objects[key] = data
	delete(s.uploads, id)
	return true
}

// pipeListener accepts the connections that its dial method creates.
type pipeListener struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
	step     func()
}

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	client, server := net.Pipe()
	if l.step != nil {
		server = &steppedConn{Conn: server, step: l.step}
	}
	select {
	case l.accepted <- server:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (*pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// steppedConn calls step once per 64 KiB in each direction.
type steppedConn struct {
	net.Conn
	step          func()
	read, written int
}

func (c *steppedConn) count(total *int, n int) {
	for *total += n; *total >= 64<<10; *total -= 64 << 10 {
		c.step()
	}
}

func (c *steppedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.count(&c.read, n)
	return n, err
}

func (c *steppedConn) Write(p []byte) (int, error) {
	c.count(&c.written, len(p))
	return c.Conn.Write(p)
}
