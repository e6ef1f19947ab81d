package awsauth

import (
	"crypto/sha256"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// Sign adds Signature Version 4 to a request for a service other than S3.
func (c Credentials) Sign(r *http.Request, body []byte, service, region string) {
	signed := r.Clone(r.Context())
	signed.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	signed.URL.Path = r.URL.EscapedPath() // the library encodes the path once, as S3 does; other services encode it twice
	signed = signer.SignV4WithServiceType(*signed, c.AccessKeyID, c.SecretAccessKey, c.SessionToken, region, service)
	r.Header, r.URL.RawQuery = signed.Header, signed.URL.RawQuery
}
