package objectstore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// algorithms has the value of the header x-amz-server-side-encryption for each Encryption.Kind.
var algorithms = map[string]string{"s3": "AES256", "kms": "aws:kms", "dsse-kms": "aws:kms:dsse"}

// Encryption is the server-side encryption of new objects. The zero value leaves it to the bucket.
type Encryption struct {
	Kind     string // s3, kms or dsse-kms
	KMSKeyID string // "" for the store's default key
}

// Check validates the settings.
func (e Encryption) Check() error {
	switch {
	case e.Kind != "" && algorithms[e.Kind] == "":
		return fmt.Errorf("the encryption must be s3, kms or dsse-kms, not %.20q", e.Kind)
	case e.KMSKeyID != "" && !strings.HasSuffix(e.Kind, "kms"):
		return errors.New("a KMS key id needs the encryption kms or dsse-kms")
	case strings.ContainsFunc(e.KMSKeyID, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("the KMS key id is invalid; use the key's id, alias or ARN")
	}
	return nil
}

// Encrypt sets the Encryption of a store that is not in use yet.
func (s *Store) Encrypt(kind, kmsKeyID string) error {
	e := Encryption{kind, kmsKeyID}
	if err := e.Check(); err != nil || kind == "" {
		return err
	}
	bucket, ok := s.Backend.(*S3)
	if !ok {
		return errors.New("server-side encryption needs a location of the form s3://BUCKET/PREFIX")
	}
	bucket.encryption = encryptionHeaders(e)
	return nil
}

// encryptionHeaders implements encrypt.ServerSide. The library has no implementation for dsse-kms.
type encryptionHeaders Encryption

func (e encryptionHeaders) Type() encrypt.Type {
	if e.Kind == "s3" {
		return encrypt.S3
	}
	return encrypt.KMS
}

func (e encryptionHeaders) Marshal(h http.Header) {
	h.Set(encrypt.SseGenericHeader, algorithms[e.Kind])
	if e.KMSKeyID != "" {
		h.Set(encrypt.SseKmsKeyID, e.KMSKeyID)
	}
}
