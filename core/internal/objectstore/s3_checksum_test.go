package objectstore

import (
	"bytes"
	"cmp"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
)

// verifyTrailer decodes a body with the encoding aws-chunked.
func verifyTrailer(body []byte) (data []byte, valid bool) {
	for {
		line, rest, _ := bytes.Cut(body, []byte("\r\n"))
		size, _ := strconv.ParseInt(string(line), 16, 32)
		if size == 0 {
			return data, bytes.Contains(rest, []byte("x-amz-checksum-crc32c:"+minio.ChecksumCRC32C.ChecksumBytes(data).Encoded()))
		}
		data, body = append(data, rest[:size]...), rest[size+2:]
	}
}

func TestUploadsUseCRCOnlyIfTheStoreVerifiesIt(t *testing.T) {
	for name, c := range map[string]struct {
		trailer   func([]byte) ([]byte, bool)
		refusals  int32 // of the first POST requests whose query has the parameter
		parameter string
		status    int // of those refusals; 400 by default
		failures  int
		crc       bool
	}{
		"verifies":           {trailer: verifyTrailer, crc: true},
		"stores the framing": {trailer: func(body []byte) ([]byte, bool) { return body, true }},
		"requires MD5":       {},
		"lacks the option":   {trailer: verifyTrailer, refusals: 1, parameter: "uploads"},
		"refuses at first":   {trailer: verifyTrailer, refusals: 2, parameter: "uploads", failures: 1, crc: true},
		"cannot complete":    {trailer: verifyTrailer, refusals: 1, parameter: "uploadId", failures: 1},
		"overloaded":         {trailer: verifyTrailer, refusals: int32(minio.MaxRetry), parameter: "uploadId", status: http.StatusServiceUnavailable, failures: 1, crc: true},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			var crc atomic.Bool
			server := &s3Server{trailer: c.trailer, intercept: func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut {
					crc.Store(r.Header.Get("Content-MD5") == "")
				}
				if r.Method != http.MethodPost || !r.URL.Query().Has(c.parameter) || requests.Add(1) > c.refusals {
					return false
				}
				refuse(w, cmp.Or(c.status, http.StatusBadRequest), "Refused", "")
				return true
			}}
			s, data := subject{&Store{Backend: server.start(t, "us-east-1"), Timeout: timeout}, server.openUploads}, content(partBytes+1)
			var logged strings.Builder
			s.LogTo(slog.New(slog.NewTextHandler(&logged, nil)))
			for n := range 2 {
				if err := s.Upload(t.Context(), "object", bytes.NewReader(data)); (err != nil) != (n < c.failures) {
					t.Fatalf("upload %d returned %v", n, err)
				} else if err == nil {
					s.expect(t, "object", data)
				}
			}
			if s.expectOnly(t, "", "object"); crc.Load() != c.crc {
				t.Errorf("the last part has a CRC: %t", crc.Load())
			}
			if n := strings.Count(logged.String(), "uploads use MD5"); n > 1 || (n == 0) != c.crc {
				t.Errorf("the log has %d lines about MD5:\n%s", n, &logged)
			}
		})
	}
}
