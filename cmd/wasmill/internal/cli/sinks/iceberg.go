package sinks

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
)

var icebergFlags = []string{
	"iceberg", "table", "warehouse", "columns", "subject", "partition-by", "commit-interval", "catalog-token-secret",
	"oauth-client-id", "oauth-client-secret", "oauth-token-url", "oauth-scope",
	"s3-endpoint", "s3-region", "s3-access-key-id", "s3-secret-key-secret",
}

// icebergSettings are the values of icebergFlags.
type icebergSettings struct {
	api.IcebergDestination
	oauth    api.IcebergOAuth
	storage  api.IcebergStorage
	interval time.Duration
}

func (s *icebergSettings) register(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.StringVar(&s.Catalog, "iceberg", "", "URL of an Iceberg REST catalog, without /v1")
	fl.StringVar(&s.Table, "table", "", "Iceberg table, as NAMESPACE.NAME; created if it does not exist")
	fl.StringVar(&s.Warehouse, "warehouse", "", "warehouse, if the catalog has several")
	fl.StringVar((*string)(&s.Columns), "columns", "", "table columns: schema or raw (default: schema if there is a subject at creation)")
	fl.StringVar(&s.Subject, "subject", "", "subject whose latest schema gives JSON values their columns (default: the topic's)")
	fl.StringVar(&s.PartitionBy, "partition-by", "", "partitioning of a new table: day (default), hour or none")
	fl.DurationVar(&s.interval, "commit-interval", 0, "time from reading a record to its commit to the table (default 1m)")
	fl.StringVar(&s.TokenSecret, "catalog-token-secret", "", "secret with the catalog's bearer token")
	fl.StringVar(&s.oauth.ClientID, "oauth-client-id", "", "OAuth client id for the catalog")
	fl.StringVar(&s.oauth.ClientSecret, "oauth-client-secret", "", "name of the secret with the OAuth client secret")
	fl.StringVar(&s.oauth.TokenURL, "oauth-token-url", "", "OAuth token endpoint (default: /v1/oauth/tokens of the catalog)")
	fl.StringVar(&s.oauth.Scope, "oauth-scope", "", "OAuth scope (default: catalog)")
	fl.StringVar(&s.storage.Endpoint, "s3-endpoint", "", "URL of the store with the table's files (default: from the catalog, or AWS)")
	fl.StringVar(&s.storage.Region, "s3-region", "", "region of the store (default: from the catalog)")
	fl.StringVar(&s.storage.AccessKeyID, "s3-access-key-id", "", "access key id for the store (default: credentials from the catalog)")
	fl.StringVar(&s.storage.SecretKeySecret, "s3-secret-key-secret", "", "secret with the secret access key of --s3-access-key-id")
	completion.Values(cmd, "columns", string(api.IcebergColumnsSchema), string(api.IcebergColumnsRaw))
	completion.Values(cmd, "partition-by", "day", "hour", "none")
}

func (s *icebergSettings) apply(cmd *cobra.Command, to *api.IcebergDestination) error {
	fl := cmd.Flags()
	if s.interval != 0 && s.interval < 100*time.Millisecond || s.interval > time.Hour {
		return exit.Usagef(cmd, "--commit-interval must be from 100ms to 1h")
	}
	set(fl, "iceberg", &to.Catalog, s.Catalog)
	set(fl, "table", &to.Table, s.Table)
	set(fl, "warehouse", &to.Warehouse, s.Warehouse)
	set(fl, "columns", &to.Columns, s.Columns)
	set(fl, "subject", &to.Subject, s.Subject)
	set(fl, "partition-by", &to.PartitionBy, s.PartitionBy)
	set(fl, "commit-interval", &to.CommitIntervalMS, s.interval.Milliseconds())
	set(fl, "catalog-token-secret", &to.TokenSecret, s.TokenSecret)

	if to.OAuth == nil || fl.Changed("oauth-client-id") && s.oauth.ClientID == "" {
		to.OAuth = new(api.IcebergOAuth)
	}
	set(fl, "oauth-client-id", &to.OAuth.ClientID, s.oauth.ClientID)
	set(fl, "oauth-client-secret", &to.OAuth.ClientSecret, s.oauth.ClientSecret)
	set(fl, "oauth-token-url", &to.OAuth.TokenURL, s.oauth.TokenURL)
	set(fl, "oauth-scope", &to.OAuth.Scope, s.oauth.Scope)
	if *to.OAuth == (api.IcebergOAuth{}) {
		to.OAuth = nil
	} else if to.OAuth.ClientID == "" || to.OAuth.ClientSecret == "" {
		return exit.Usagef(cmd, "OAuth needs --oauth-client-id and --oauth-client-secret")
	}

	to.Storage = cmp.Or(to.Storage, new(api.IcebergStorage))
	set(fl, "s3-endpoint", &to.Storage.Endpoint, s.storage.Endpoint)
	set(fl, "s3-region", &to.Storage.Region, s.storage.Region)
	set(fl, "s3-access-key-id", &to.Storage.AccessKeyID, s.storage.AccessKeyID)
	set(fl, "s3-secret-key-secret", &to.Storage.SecretKeySecret, s.storage.SecretKeySecret)
	if *to.Storage == (api.IcebergStorage{}) {
		to.Storage = nil
	}
	return nil
}

// showIceberg writes the settings of an Iceberg sink.
func showIceberg(line func(label, text string), spec *api.SinkSpec, status *api.SinkStatus) {
	to := spec.Iceberg
	if to.Warehouse != "" {
		line("Warehouse", to.Warehouse)
	}
	columns := string(cmp.Or(status.Columns, to.Columns, "(unknown)"))
	if subject := cmp.Or(status.Subject, to.Subject); subject != "" {
		columns += ", subject " + subject
	}
	line("Columns", columns)
	line("Partitioned", cmp.Or(to.PartitionBy, "day")+", if the sink creates the table")
	line("Commits", fmt.Sprintf("interval %s, timeout %s", milliseconds(to.CommitIntervalMS), milliseconds(spec.TimeoutMS)))
	switch {
	case to.OAuth != nil:
		line("Login", fmt.Sprintf("OAuth client %s with secret %s", to.OAuth.ClientID, to.OAuth.ClientSecret))
	case to.TokenSecret != "":
		line("Login", "token in secret "+to.TokenSecret)
	default:
		line("Login", "(none)")
	}
	store, credentials := cmp.Or(to.Storage, new(api.IcebergStorage)), "credentials from the catalog"
	if store.AccessKeyID != "" {
		credentials = fmt.Sprintf("access key %s with secret %s", store.AccessKeyID, store.SecretKeySecret)
	}
	line("Storage", cmp.Or(store.Endpoint, "endpoint from the catalog")+", "+credentials)
}
