package iceberg

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/outbound"
)

const minCommitMS, defaultCommitMS, maxCommitMS = 100, 60_000, 3_600_000

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Prepare validates a destination and fills in its defaults. It returns the addresses that the definition names.
func Prepare(d *api.IcebergDestination) (addresses []string, _ error) {
	d.PartitionBy, d.CommitIntervalMS = cmp.Or(d.PartitionBy, "day"), cmp.Or(d.CommitIntervalMS, defaultCommitMS)
	levels, storage := strings.Split(d.Table, "."), cmp.Or(d.Storage, new(api.IcebergStorage))
	switch {
	case len(levels) < 2 || slices.Contains(levels, "") || len(d.Table) > 1024 || strings.ContainsFunc(d.Table, unicode.IsControl):
		return nil, invalid("table must have the form NAMESPACE.NAME, not %.80q", d.Table)
	case strings.ContainsAny(d.Table, "#?"):
		return nil, invalid("table must not contain # or ?, because readers take the locations of its files for URLs")
	case d.Columns != "" && d.Columns != api.IcebergColumnsSchema && d.Columns != api.IcebergColumnsRaw:
		return nil, invalid("columns must be schema or raw, not %.40q", d.Columns)
	case d.Columns == api.IcebergColumnsRaw && d.Subject != "":
		return nil, invalid("raw columns need no subject; remove one of the two settings")
	case timeTransforms[d.PartitionBy] == nil && d.PartitionBy != "none":
		return nil, invalid("partition_by must be day, hour or none, not %.40q", d.PartitionBy)
	case d.CommitIntervalMS < minCommitMS || d.CommitIntervalMS > maxCommitMS:
		return nil, invalid("commit_interval_ms must be from %d to %d, not %d", minCommitMS, maxCommitMS, d.CommitIntervalMS)
	case d.OAuth != nil && d.TokenSecret != "":
		return nil, invalid("the catalog takes either token_secret or oauth")
	case d.OAuth != nil && (d.OAuth.ClientID == "" || d.OAuth.ClientSecret == ""):
		return nil, invalid("oauth needs client_id and client_secret")
	case (storage.AccessKeyID == "") != (storage.SecretKeySecret == ""):
		return nil, invalid("storage.access_key_id and storage.secret_key_secret must be set together")
	}
	urls := [][2]string{{"catalog", d.Catalog}}
	if storage.Endpoint != "" {
		urls = append(urls, [2]string{"storage.endpoint", storage.Endpoint})
	}
	if d.OAuth != nil && d.OAuth.TokenURL != "" {
		urls = append(urls, [2]string{"oauth.token_url", d.OAuth.TokenURL})
	}
	for _, setting := range urls {
		u, err := parseURL(setting[0], setting[1])
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, outbound.Address(u))
	}
	return addresses, outbound.CheckTLS(d.TLS)
}

func parseURL(setting, text string) (*url.URL, error) {
	u, err := outbound.ParseURL(text)
	if err != nil {
		return nil, invalid("%s must have the form http[s]://HOST[:PORT][/PATH], without credentials or a query", setting)
	}
	if setting == "storage.endpoint" && strings.Trim(u.Path, "/") != "" {
		return nil, invalid("storage.endpoint must have no path; the catalog provides the bucket")
	}
	return u, nil
}

// Secrets returns the names of the secrets that a destination references.
func Secrets(d *api.IcebergDestination) []string {
	names := append(d.TLS.Secrets(), d.TokenSecret)
	if d.OAuth != nil {
		names = append(names, d.OAuth.ClientSecret)
	}
	if d.Storage != nil {
		names = append(names, d.Storage.SecretKeySecret)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
