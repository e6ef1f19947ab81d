package iceberg

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/storage/objectstore"
)

const maxHeaders = 32

var (
	// reservedHeader matches the headers that the sink or the transport sets. X-Amz-Target would also turn a signed request
	// into a call of another API.
	reservedHeader = regexp.MustCompile(`(?i)^(host|connection|content-.*|(accept|transfer)-encoding|te|trailer|upgrade|expect|x-amz-.*)$`)
	awsName        = regexp.MustCompile(`^[a-z0-9-]{1,64}$`)
)

// checkAccess checks the settings that authenticate a sink to its catalog and its store.
func checkAccess(d *api.IcebergDestination) error {
	storage := cmp.Or(d.Storage, new(api.IcebergStorage))
	switch {
	case d.OAuth != nil && d.TokenSecret != "":
		return invalid("the catalog takes either token_secret or oauth")
	case (storage.AccessKeyID == "") != (storage.SecretKeySecret == ""):
		return invalid("storage.access_key_id and storage.secret_key_secret must be set together")
	case storage.BrokerIdentity && storage.AccessKeyID != "":
		return invalid("the store takes either storage.broker_identity or storage.access_key_id")
	case d.SigV4 == nil:
	case d.OAuth != nil || d.TokenSecret != "":
		return invalid("sigv4 replaces the catalog's token; remove token_secret and oauth")
	case !storage.BrokerIdentity && storage.AccessKeyID == "":
		return invalid("sigv4 needs AWS credentials; set storage.broker_identity, or storage.access_key_id and storage.secret_key_secret")
	case !awsName.MatchString(d.SigV4.Service) || !awsName.MatchString(d.SigV4.Region):
		return invalid("sigv4.service and sigv4.region must be names such as glue and eu-west-1")
	}
	if err := (objectstore.Encryption{Kind: storage.Encryption, KMSKeyID: storage.KMSKeyID}).Check(); err != nil {
		return invalid("storage.kms_key_id: %v", err)
	}
	return cmp.Or(checkHeaders(d), outbound.CheckTLS(d.TLS))
}

func checkHeaders(d *api.IcebergDestination) error {
	if d.Headers == nil {
		return nil
	}
	names := slices.Concat(slices.Sorted(maps.Keys(d.Headers.Values)), slices.Sorted(maps.Keys(d.Headers.Secrets)))
	if len(names) > maxHeaders {
		return invalid("a sink has at most %d catalog headers", maxHeaders)
	}
	seen := map[string]bool{"authorization": d.TokenSecret != "" || d.OAuth != nil || d.SigV4 != nil}
	for _, name := range names {
		switch _, plain := d.Headers.Values[name]; {
		case !webhook.IsHeaderName(name):
			return invalid("the name of a catalog header is invalid; use letters, digits and hyphens")
		case reservedHeader.MatchString(name) || seen[strings.ToLower(name)]:
			return invalid("the catalog header %s is reserved or already set; remove it", name)
		case plain && webhook.CarriesCredential(name):
			return invalid("the catalog header %s may hold a credential; store its value in a secret, and name that in headers.secrets", name)
		}
		seen[strings.ToLower(name)] = true
	}
	return nil
}

func catalogHeaders(d *api.IcebergDestination, secrets outbound.Secrets) (http.Header, error) {
	h := http.Header{}
	if d.Headers == nil {
		return h, nil
	}
	for name, value := range d.Headers.Values {
		h.Set(name, value)
	}
	for name, secret := range d.Headers.Secrets {
		h.Set(name, strings.TrimSpace(secrets[secret]))
	}
	for name := range h {
		if strings.ContainsFunc(h.Get(name), unicode.IsControl) {
			return nil, invalid("the value of the catalog header %s contains a control character", name)
		}
	}
	return h, nil
}

// identityOf returns the sink's AWS credentials, or nil if it depends on those from the catalog.
func identityOf(s api.IcebergStorage, env sink.Env) (awsauth.Provider, error) {
	switch key := strings.TrimSpace(env.Secrets[s.SecretKeySecret]); {
	case s.BrokerIdentity:
		identity, err := env.AWSIdentity()
		if err != nil {
			return nil, invalid("storage.broker_identity: %v", err)
		}
		return identity, nil
	case s.AccessKeyID == "":
		return nil, nil
	case key == "":
		return nil, invalid("the secret %s is blank; store the secret access key in it", s.SecretKeySecret)
	default:
		return awsauth.Credentials{AccessKeyID: s.AccessKeyID, SecretAccessKey: key}, nil
	}
}
