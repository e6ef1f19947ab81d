package sinks

import (
	"cmp"
	"fmt"

	"github.com/wasmill/wasmill/core/api"
)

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
