package objectstore

import (
	"cmp"
	"context"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/wasmill/wasmill/core/guard/awsauth"
)

// libraryCredentials implements credentials.Provider.
type libraryCredentials struct{ provider awsauth.Provider }

// IsExpired makes the library ask for each request. The provider has the cache.
func (libraryCredentials) IsExpired() bool { return true }

func (l libraryCredentials) Retrieve() (credentials.Value, error) {
	return l.RetrieveWithCredContext(new(credentials.CredContext))
}

func (l libraryCredentials) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c, err := l.provider.Retrieve(cmp.Or(cc.Context, context.Background()))
	return credentials.Value{
		AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, SessionToken: c.SessionToken, SignerType: credentials.SignatureV4,
	}, err
}
