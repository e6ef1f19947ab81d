package objectstore

import (
	"context"
	"encoding/hex"
	"net/http"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
)

// The parts of an upload whose process was killed cost storage, but are no object. So that they can be collected like
// the temporary files of a Directory, List names them NAME.upload-ID.tmp, with the upload id in hexadecimal.
var unfinishedName = regexp.MustCompile(`^(.+)\.upload-([0-9a-f]+)` + regexp.QuoteMeta(TempSuffix) + `$`)

func parseUnfinished(name string) (object, uploadID string, ok bool) {
	match := unfinishedName.FindStringSubmatch(name)
	if match == nil {
		return "", "", false
	}
	id, err := hex.DecodeString(match[2])
	return match[1], string(id), err == nil
}

// listUnfinished yields the multipart uploads with a prefix. It yields none if the store or the bucket policy does not
// allow that listing.
func (s *S3) listUnfinished(ctx context.Context, prefix string, yield func(Object, error) bool) error {
	for page := (minio.ListMultipartUploadsResult{IsTruncated: true}); page.IsTruncated; {
		key, id := page.NextKeyMarker, page.NextUploadIDMarker
		err := s.client.do(func(c *minio.Core) (err error) {
			page, err = c.ListMultipartUploads(ctx, s.bucket, prefix, key, id, "", 1000)
			return unlessRefused(err)
		})
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			name := strings.TrimPrefix(u.Key, s.prefix+"/") + ".upload-" + hex.EncodeToString([]byte(u.UploadID)) + TempSuffix
			if strings.HasPrefix(u.Key, prefix) && !yield(Object{Name: name, Modified: u.Initiated}, nil) {
				return nil
			}
		}
		if page.NextKeyMarker == key && page.NextUploadIDMarker == id { // the store cannot continue a listing
			break
		}
	}
	return nil
}

func unlessRefused(err error) error {
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return nil
	}
	return err
}

// abortUpload removes the parts of an upload, if it still exists.
func (s *S3) abortUpload(ctx context.Context, key, id string) error {
	return s.client.do(func(c *minio.Core) error {
		if err := c.AbortMultipartUpload(ctx, s.bucket, key, id); minio.ToErrorResponse(err).Code != minio.NoSuchUpload {
			return err
		}
		return nil
	})
}
