package objectstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func startS3(t *testing.T, region string, intercept func(http.ResponseWriter, *http.Request) bool) subject {
	server := &s3Server{intercept: intercept}
	return subject{&Store{Backend: server.start(t, region), Timeout: timeout}, server.openUploads}
}

// regionRefusals are the ways in which a store names the region of a bucket.
var regionRefusals = map[string]func(w http.ResponseWriter, region string){
	"redirect": func(w http.ResponseWriter, region string) {
		w.Header().Set("X-Amz-Bucket-Region", region)
		refuse(w, http.StatusMovedPermanently, "PermanentRedirect", "")
	},
	"signature": func(w http.ResponseWriter, region string) {
		refuse(w, http.StatusBadRequest, "AuthorizationHeaderMalformed", "<Region>"+region+"</Region>")
	},
}

func TestBucketInAnotherRegionIsFollowed(t *testing.T) {
	large := make([]byte, partBytes)
	operations := map[string]func(t *testing.T, s subject){
		"put":    func(t *testing.T, s subject) { check(t, s.Put(t.Context(), "new", []byte("data"))) },
		"upload": func(t *testing.T, s subject) { check(t, s.Upload(t.Context(), "new", bytes.NewReader(large))) },
		"get":    func(t *testing.T, s subject) { s.expect(t, "old", []byte("data")) },
		"list":   func(t *testing.T, s subject) { s.expectOnly(t, "", "old") },
		"delete": func(t *testing.T, s subject) { check(t, s.Delete(t.Context(), "old")) },
	}
	for kind, refusal := range regionRefusals {
		for _, configured := range []string{"us-west-2", ""} {
			for name, operation := range operations {
				t.Run(fmt.Sprintf("%s/%s/%s", kind, configured, name), func(t *testing.T) {
					var refused atomic.Int64
					server := &s3Server{intercept: func(w http.ResponseWriter, r *http.Request) bool {
						switch {
						case r.URL.Query().Has("location"): // the documented permissions do not include this request
							refuse(w, http.StatusForbidden, "AccessDenied", "")
						case !strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/s3/"):
							refused.Add(1)
							refusal(w, "eu-north-1")
						default:
							return false
						}
						return true
					}}
					s := subject{&Store{Backend: server.start(t, configured), Timeout: timeout}, server.openUploads}
					server.objects["prefix/old"] = []byte("data")
					operation(t, s)
					operation(t, s)
					if refused.Load() != 1 {
						t.Errorf("%d requests went to the wrong region, want 1", refused.Load())
					}
				})
			}
		}
	}
}

func TestRedirectsAreBounded(t *testing.T) {
	for format, want := range map[string]int64{"region-%d": 2, "not/a/region-%d": 1} {
		var requests atomic.Int64
		s := startS3(t, "us-east-1", func(w http.ResponseWriter, _ *http.Request) bool {
			regionRefusals["redirect"](w, fmt.Sprintf(format, requests.Add(1)))
			return true
		})
		err := s.Delete(t.Context(), "object")
		if err == nil || !strings.Contains(err.Error(), "PermanentRedirect") || requests.Load() != want {
			t.Errorf("%s: got %v after %d requests, want the refusal after %d", format, err, requests.Load(), want)
		}
	}
}

func TestIgnoredRangeReturnsNoWrongData(t *testing.T) {
	s := startS3(t, "us-east-1", func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Del("Range")
		return false
	})
	check(t, s.Put(t.Context(), "object", []byte("0123456789")))
	if got := must(s.Get(t.Context(), nil, "object", 3))(t); string(got) != "012" {
		t.Errorf("the first bytes are %q", got)
	}
	if got, err := s.GetRange(t.Context(), nil, "object", Range{2, 3}); err == nil {
		t.Errorf("the range is %q, want an error", got)
	}
}

func TestFailedPartIsRetried(t *testing.T) {
	var failed atomic.Bool
	s := startS3(t, "us-east-1", func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("partNumber") != "2" || failed.Swap(true) {
			return false
		}
		refuse(w, http.StatusServiceUnavailable, "SlowDown", "")
		return true
	})
	data := content(partBytes + 1000)
	check(t, s.Upload(t.Context(), "object", bytes.NewReader(data)))
	if s.expect(t, "object", data); !failed.Load() {
		t.Error("no part failed")
	}
}

func TestUploadsDeclareBinaryContent(t *testing.T) {
	var typed atomic.Int32
	s := startS3(t, "us-east-1", func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut && r.Header.Get("Content-Type") == "application/octet-stream" {
			typed.Add(1)
		}
		return false
	})
	check(t, s.Upload(t.Context(), "parts", bytes.NewReader(content(partBytes+1))))
	if check(t, s.Upload(t.Context(), "whole", bytes.NewReader(content(1)))); typed.Load() != 3 {
		t.Errorf("%d of 3 requests have the content type", typed.Load())
	}
}

// The library's own timeout must not turn a store that takes requests and never responds into progress.
func TestMissingResponseTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startS3(t, "us-east-1", func(_ http.ResponseWriter, r *http.Request) bool {
			<-r.Context().Done()
			return true
		})
		start := time.Now()
		if err := s.Put(t.Context(), "object", []byte("data")); !errors.Is(err, ErrTimeout) || time.Since(start) != timeout {
			t.Errorf("the write ended after %v with %v, want a timeout after %v", time.Since(start), err, timeout)
		}
	})
}

func TestOwnDialerAndTLS(t *testing.T) {
	server := httptest.NewTLSServer(&s3Server{objects: map[string][]byte{}})
	defer server.Close()
	env := map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "not-a-secret", "AWS_REGION": "us-east-1"}
	var dialed atomic.Bool
	o := S3Options{
		Location: "s3://" + testBucket, Endpoint: server.URL, Getenv: func(name string) string { return env[name] },
		TLS: server.Client().Transport.(*http.Transport).TLSClientConfig,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			dialed.Store(true)
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}
	if check(t, must(NewS3(o))(t).Put(t.Context(), "object", []byte("x"))); !dialed.Load() {
		t.Error("the dialer was not used")
	}
	if must(newTransport(true, o))(t).(progressTransport).inner.(*http.Transport).Proxy != nil {
		t.Error("a proxy can bypass the dialer")
	}
}

func TestMissingObjectCountsAsDeleted(t *testing.T) {
	for _, tt := range []struct {
		name, code string
		deleted    bool
	}{{"object", "NoSuchKey", true}, {"object.upload-01" + TempSuffix, "NoSuchKey", true}, {"object", "NoSuchBucket", false}} {
		s := startS3(t, "us-east-1", func(w http.ResponseWriter, _ *http.Request) bool {
			refuse(w, http.StatusNotFound, tt.code, "")
			return true
		})
		if err := s.Delete(t.Context(), tt.name); (err == nil) != tt.deleted {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestOnlyRequestsThatCreateAnObjectSetItsEncryption(t *testing.T) {
	for e, headers := range map[Encryption]string{{}: "", {"s3", ""}: "AES256", {"kms", "/key"}: "aws:kms/key", {"dsse-kms", ""}: "aws:kms:dsse"} {
		s := startS3(t, "us-east-1", func(_ http.ResponseWriter, r *http.Request) bool {
			want := headers
			if r.Method == http.MethodGet || r.URL.Query().Has("uploadId") {
				want = ""
			}
			if got := r.Header.Get("X-Amz-Server-Side-Encryption") + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"); got != want {
				t.Errorf("%s %s has the encryption %q, want %q", r.Method, r.URL, got, want)
			}
			return false
		})
		check(t, s.Encrypt(e.Kind, e.KMSKeyID))
		check(t, s.Upload(t.Context(), "parts", bytes.NewReader(make([]byte, partBytes))))
		check(t, s.Put(t.Context(), "whole", []byte("data")))
		s.expect(t, "whole", []byte("data"))
	}
}

func TestInvalidEncryptionIsRefused(t *testing.T) {
	for _, e := range []Encryption{{"AES256", ""}, {"", "key"}, {"s3", "key"}, {"kms", "key\n"}} {
		if e.Check() == nil {
			t.Errorf("%q is accepted", e)
		}
	}
	if must(Open(t.TempDir(), "", nil, timeout))(t).Encrypt("s3", "") == nil {
		t.Error("a directory claims to encrypt")
	}
}

func TestRetryAfterOutlivesAnOperation(t *testing.T) {
	for header, want := range map[string]time.Duration{"7": 7 * time.Second, "Sat, 01 Jan 2000 00:00:45 GMT": 45 * time.Second, "86400": maxRetryAfter} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			s := startS3(t, "us-east-1", func(w http.ResponseWriter, _ *http.Request) bool {
				if requests.Add(1) > 1 {
					return false
				}
				w.Header().Set("Retry-After", header)
				refuse(w, http.StatusServiceUnavailable, "SlowDown", "")
				return true
			})
			s.Timeout = 11 * time.Second
			start, err := time.Now(), ErrTimeout
			for errors.Is(err, ErrTimeout) {
				err = s.Put(t.Context(), "object", []byte("data"))
			}
			if err != nil || time.Since(start) != want || requests.Load() != 2 {
				t.Errorf("%s: %v after %v and %d requests, want success after %v", header, err, time.Since(start), requests.Load(), want)
			}
		})
	}
}
