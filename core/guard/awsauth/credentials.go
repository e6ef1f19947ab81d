// Package awsauth finds AWS credentials and signs requests with them.
package awsauth

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Provider returns credentials that are valid now. Implementations are safe for concurrent use, and their errors contain
// no credential.
type Provider interface {
	Retrieve(ctx context.Context) (Credentials, error)
}

// Credentials are an access key. They are their own Provider.
type Credentials struct {
	AccessKeyID, SecretAccessKey, SessionToken string
	Expiration                                 time.Time // zero for none
}

// Retrieve implements Provider.
func (c Credentials) Retrieve(context.Context) (Credentials, error) { return c, nil }

// FromEnvironment returns the identity of this process: its keys, its profile, its web identity, or the role of its
// container or instance. It does not connect. Unless onAWS is set, the provider contacts only the URLs that variables name.
func FromEnvironment(getenv func(string) string, onAWS bool) (Provider, error) {
	id, secret := getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_SECRET_ACCESS_KEY")
	if id != "" && secret != "" {
		return Credentials{AccessKeyID: id, SecretAccessKey: secret, SessionToken: getenv("AWS_SESSION_TOKEN")}, nil
	}
	if id != "" || secret != "" {
		return nil, errors.New("the S3 credentials are incomplete; set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	name := cmp.Or(getenv("AWS_SHARED_CREDENTIALS_FILE"), path.Join(getenv("HOME"), ".aws", "credentials"))
	file := credentials.NewFileAWSCredentials(name, cmp.Or(getenv("AWS_PROFILE"), "default"))
	if found, err := file.GetWithContext(nil); err == nil && found.AccessKeyID != "" {
		return library{file}, nil
	}
	relative, full := getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	switch {
	case getenv("AWS_PROFILE") != "": // a misspelled profile must not select another identity
	case getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return newWebIdentity(getenv, onAWS)
	case onAWS && relative != "":
		return newContainerRole(getenv, credentials.DefaultECSRoleEndpoint+relative)
	case full != "":
		return newContainerRole(getenv, full)
	case onAWS && !strings.EqualFold(getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return newInstanceRole(credentials.DefaultIAMRoleEndpoint), nil
	}
	return nil, errors.New("no S3 credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
		"or set AWS_PROFILE to a profile in ~/.aws/credentials")
}

// library adapts a provider of the S3 client library, which has its own cache.
type library struct{ inner *credentials.Credentials }

func (l library) Retrieve(ctx context.Context) (Credentials, error) {
	v, err := l.inner.GetWithContext(&credentials.CredContext{Context: ctx, Client: &http.Client{Timeout: requestTimeout}})
	return Credentials{v.AccessKeyID, v.SecretAccessKey, v.SessionToken, v.Expiration}, err
}
