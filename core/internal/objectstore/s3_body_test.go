package objectstore

import (
	"bytes"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/minio/minio-go/v7"
)

func TestTrailerGolden(t *testing.T) {
	o := minio.PutObjectPartOptions{CustomHeader: http.Header{}}
	first := strings.Repeat("a", 1<<20)
	body := bytes.Join(withTrailer(&o, []byte(first+"seventeen letters"), "x-amz-checksum-crc32c", "AAECAw=="), nil)
	got := strings.Replace(string(body), first, "FIRST", 1)
	if want := "100000\r\nFIRST\r\n11\r\nseventeen letters\r\n0\r\nx-amz-checksum-crc32c:AAECAw==\r\n\r\n"; got != want {
		t.Errorf("the body is %.200q, want %q", got, want)
	}
	want := http.Header{
		"Content-Encoding":             {"aws-chunked"},
		"X-Amz-Content-Sha256":         {"STREAMING-UNSIGNED-PAYLOAD-TRAILER"},
		"X-Amz-Decoded-Content-Length": {"1048593"},
		"X-Amz-Trailer":                {"x-amz-checksum-crc32c"},
	}
	if !reflect.DeepEqual(o.CustomHeader, want) || o.Sha256Hex != want.Get("X-Amz-Content-Sha256") {
		t.Errorf("the options are %+v, want the headers %v", o, want)
	}
}

func TestLentBodyJoinsItsPiecesUntilItIsRevoked(t *testing.T) {
	body := lend([]byte("a"), nil, []byte("bcdef"), []byte("gh"))
	if err := iotest.TestReader(body, []byte("abcdefgh")); err != nil || body.size != 8 {
		t.Fatalf("size %d: %v", body.size, err)
	}
	body.revoke()
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	if rest, err := io.ReadAll(body); len(rest) > 0 || err != nil {
		t.Errorf("a revoked body has %q: %v", rest, err)
	}
}
