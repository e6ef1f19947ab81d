package objectstore

import (
	"bytes"
	"net/http"
	"strconv"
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

func TestPartsHaveTheSelectedChecksum(t *testing.T) {
	for name, want := range map[string]string{"": "Content-MD5", "md5": "Content-MD5", "crc32c": "X-Amz-Trailer"} {
		var parts atomic.Int32
		s := startS3(t, "us-east-1", func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPut && r.Header.Get(want) != "" {
				parts.Add(1)
			}
			return false
		})
		check(t, s.SetChecksum(name))
		data := content(partBytes + 1)
		check(t, s.Upload(t.Context(), "object", bytes.NewReader(data)))
		if s.expect(t, "object", data); parts.Load() != 2 {
			t.Errorf("%q: %d requests have the header %s, want 2", name, parts.Load(), want)
		}
	}
}

func TestInvalidChecksumIsRefused(t *testing.T) {
	if startS3(t, "us-east-1", nil).SetChecksum("sha1") == nil {
		t.Error("an unknown checksum is accepted")
	}
	if must(Open(t.TempDir(), "", nil, timeout))(t).SetChecksum("crc32c") == nil {
		t.Error("a directory accepts a checksum")
	}
}
