package api

import "time"

// Sink describes a sink.
type Sink = Connector[SinkSpec, SinkStatus]

// SinkSpec is the body of PUT /v1/sinks/{sink}. It has exactly one destination.
type SinkSpec struct {
	Topic           string               `json:"topic" manifest:"required" ref:"input" flag:"topic,t" label:"Topic or view" doc:"The topic or view to deliver. It cannot be changed."`
	StartFrom       string               `json:"start_from,omitempty" default:"earliest" doc:"The position at which a new sink begins: 'earliest', 'latest', an offset or an RFC 3339 time."`
	HTTP            *HTTPDestination     `json:"http,omitempty" variant:"an HTTP sink" label:"HTTP endpoint" summary:"{url}" doc:"Delivers to an HTTP endpoint."`
	Kafka           *KafkaDestination    `json:"kafka,omitempty" variant:"a Kafka sink" label:"Kafka topic" summary:"topic {topic} at {connection.brokers}" defaults:"batch_size=500" doc:"Delivers to a topic of another cluster."`
	Iceberg         *IcebergDestination  `json:"iceberg,omitempty" variant:"an Iceberg sink" label:"Iceberg table" summary:"table {table} at {catalog}" omits:"order concurrency batch_size" doc:"Appends to an Iceberg table, exactly once."`
	Postgres        *PostgresDestination `json:"postgres,omitempty" variant:"a PostgreSQL sink" label:"PostgreSQL table" summary:"table {table} at {url}" omits:"order concurrency batch_size" doc:"Writes to a PostgreSQL table, exactly once."`
	Order           SinkOrder            `json:"order,omitempty" enum:"key partition none" default:"key" doc:"The records that are delivered in order. With 'key', a record waits for the earlier records of its partition with the same key, if it has one. With 'partition', it waits for all."`
	Concurrency     int                  `json:"concurrency,omitempty" default:"16" min:"1" max:"1024" label:"Concurrent requests" doc:"The maximum number of requests in flight in the cluster. Each broker can send at least one."`
	BatchSize       int                  `json:"batch_size,omitempty" default:"1" min:"1" max:"10000" form:"more" doc:"The maximum number of records per request. A sink does not wait to fill a batch, and ends it at 1 MiB, or at 1 KiB times this setting if that is more."`
	TimeoutMS       int64                `json:"timeout_ms,omitempty" default:"30000" min:"1" max:"600000" flag:"request-timeout" label:"Request timeout" form:"more" doc:"The time limit of a request and its response."`
	DeadLetterTopic string               `json:"dead_letter_topic,omitempty" ref:"output" label:"Dead-letter topic" doc:"The topic for refused records, which otherwise halt the sink."`
}

// SinkOrder says which records of a partition wait for an earlier one to be delivered.
type SinkOrder string

// The orders of a sink.
const (
	SinkOrderKey       SinkOrder = "key" // records with the same key; records without a key do not wait
	SinkOrderPartition SinkOrder = "partition"
	SinkOrderNone      SinkOrder = "none"
)

// HTTPDestination sends records to an HTTP endpoint.
type HTTPDestination struct {
	URL             string            `json:"url" manifest:"required" ref:"url" label:"URL" doc:"The http or https URL of the endpoint. It can have a query, but no credentials."`
	URLSuffixSecret string            `json:"url_suffix_secret,omitempty" ref:"secret" label:"URL suffix secret" form:"more" doc:"The secret with a path or query to append to the URL."`
	Format          SinkFormat        `json:"format,omitempty" enum:"raw json text ndjson array" implied:"raw, or json for batches" form:"more" doc:"The format of the request body."`
	SigningSecrets  []string          `json:"signing_secrets,omitempty" ref:"secret" max:"4" flag:"signing-secret" doc:"The secrets with Standard Webhooks keys, as whsec_BASE64. Each adds a signature."`
	Headers         map[string]string `json:"headers,omitempty" flag:"header" form:"more" doc:"The headers of every request."`
	SecretHeaders   map[string]string `json:"secret_headers,omitempty" ref:"secret" flag:"secret-header" form:"more" doc:"The headers whose values are in the named secrets."`
	TLS             *ClientTLS        `json:"tls,omitempty" flag:"remote-tls" label:"TLS" form:"more" doc:"The authorities and client certificate for an https URL."`
	ReplyTopic      string            `json:"reply_topic,omitempty" ref:"output" doc:"The topic for the bodies of successful responses."`

	MaxAttempts    int      `json:"max_attempts,omitempty" min:"2" max:"1000" implied:"no limit until the partition is blocked" form:"more" doc:"The number of failed attempts after which a record is dead-lettered. Attempts count only if other records succeed."`
	AcceptStatuses []string `json:"accept_statuses,omitempty" max:"64" flag:"accept-status" form:"more" doc:"The status codes besides 2xx that mean delivered, such as 409."`
	RetryStatuses  []string `json:"retry_statuses,omitempty" max:"64" flag:"retry-status" form:"more" doc:"The further status codes to retry, such as 400 or 4xx."`
	RefuseStatuses []string `json:"refuse_statuses,omitempty" max:"64" flag:"refuse-status" form:"more" doc:"The further status codes that refuse a record, such as 500 or 5xx."`
	AcceptIf       string   `json:"accept_if,omitempty" form:"more" doc:"The condition that the body of a successful response must meet, such as 'value.ok == true'. Otherwise the record is refused."`

	Method    string  `json:"method,omitempty" enum:"POST PUT PATCH DELETE GET" implied:"POST" form:"more" doc:"The method of the requests."`
	Path      string  `json:"path,omitempty" flag:"url-path" label:"URL path" form:"more" doc:"The path or query to append to the URL, with fields of the record in braces, such as '/users/{value.id}'."`
	RateLimit string  `json:"rate_limit,omitempty" implied:"no limit" form:"more" doc:"The maximum rate of the sink's requests in the cluster, such as '100/s', '30/m' or '500/h'."`
	OAuth     *OAuth2 `json:"oauth,omitempty" label:"OAuth" form:"more" doc:"The client credentials with which the sink gets bearer tokens."`
}

// SinkFormat is the format of a request body.
type SinkFormat string

// The formats of an HTTP sink.
const (
	SinkFormatRaw  SinkFormat = "raw"  // the value is the body; the key and headers are in HTTP headers
	SinkFormatJSON SinkFormat = "json" // records as in a JSON fetch, each with its id
	SinkFormatText SinkFormat = "text" // SinkFormatJSON with keys and values as exact strings

	SinkFormatNDJSON SinkFormat = "ndjson" // only the values, which must be JSON, one per line
	SinkFormatArray  SinkFormat = "array"  // only the values, as a JSON array
)

// KafkaDestination writes records to a topic of another cluster.
type KafkaDestination struct {
	Connection      KafkaConnection `json:"connection" manifest:"required" flag:"kafka" doc:"The remote cluster."`
	Topic           string          `json:"topic" manifest:"required" flag:"remote-topic" label:"Remote topic" doc:"The topic in the remote cluster. It must exist."`
	MaxMessageBytes int             `json:"max_message_bytes,omitempty" default:"1048588" min:"1024" max:"67108864" form:"more" doc:"The 'max.message.bytes' of the remote topic."`
	Compression     string          `json:"compression,omitempty" enum:"none gzip snappy lz4 zstd" implied:"snappy, if the cluster accepts it" form:"more" doc:"The codec of the record batches."`
	KeepPartitions  bool            `json:"keep_partitions,omitempty" form:"more" doc:"Write each record to the remote partition with the number of its local one, instead of partitioning by key."`

	SchemaRegistry *SchemaRegistry `json:"schema_registry,omitempty" doc:"The remote schema registry, in which the sink registers the schemas of its records."`
	SchemaIDs      string          `json:"schema_ids,omitempty" enum:"keys values both" implied:"those that match the local schema with their id" label:"Parts with schema ids" form:"more" doc:"The parts of the records that begin with a schema id."`
	KeepSubjects   bool            `json:"keep_subjects,omitempty" form:"more" doc:"Register schemas under their local subjects, instead of those of the remote topic."`
	IgnoreSchemas  bool            `json:"ignore_schemas,omitempty" form:"more" doc:"Deliver local schema ids unchanged. They must mean the same to the remote consumers."`
}

// The values of KafkaDestination.SchemaIDs.
const (
	SchemaIDsInKeys   = "keys"
	SchemaIDsInValues = "values"
	SchemaIDsInBoth   = "both"
)

// IcebergDestination appends records to an Iceberg table through a REST catalog. Such a sink has no Order, Concurrency
// or BatchSize.
type IcebergDestination struct {
	Catalog     string          `json:"catalog" manifest:"required" ref:"url" flag:"iceberg" label:"Catalog URL" doc:"The URL of the Iceberg REST catalog, without '/v1'."`
	Warehouse   string          `json:"warehouse,omitempty" doc:"The warehouse, if the catalog has several."`
	Table       string          `json:"table" manifest:"required" doc:"The table, which is created if it does not exist. Write it as NAMESPACE.NAME. It cannot contain '#' or '?'."`
	TokenSecret string          `json:"token_secret,omitempty" ref:"secret" flag:"catalog-token-secret" doc:"The secret with the catalog's bearer token."`
	OAuth       *IcebergOAuth   `json:"oauth,omitempty" label:"OAuth" doc:"The client credentials for the catalog, instead of a token."`
	TLS         *ClientTLS      `json:"tls,omitempty" flag:"remote-tls" label:"TLS" form:"more" doc:"The authorities and client certificate for the catalog and the store."`
	Storage     *IcebergStorage `json:"storage,omitempty" label:"S3 settings" doc:"The settings that override those from the catalog."`

	Columns          IcebergColumns `json:"columns,omitempty" enum:"schema raw" implied:"schema if there is a subject at creation, else raw" doc:"The columns of the table. A change needs another table."`
	Subject          string         `json:"subject,omitempty" ref:"subject" implied:"the topic's value.schema.subject at creation" doc:"The subject whose latest schema gives plain JSON values their columns."`
	PartitionBy      string         `json:"partition_by,omitempty" enum:"day hour none" default:"day" doc:"The partitioning of a new table by the record's timestamp."`
	CommitIntervalMS int64          `json:"commit_interval_ms,omitempty" default:"60000" min:"100" max:"3600000" label:"Commit interval" form:"more" doc:"The time from reading a record to its commit to the table."`

	SnapshotRetentionMS int64 `json:"snapshot_retention_ms,omitempty" min:"1000" max:"315360000000" label:"Snapshot retention" form:"more" doc:"The age at which the sink expires its own snapshots."`
	KeepSnapshots       int   `json:"keep_snapshots,omitempty" min:"1" max:"10000" implied:"all, or 1 with a snapshot retention" form:"more" doc:"The number of its latest snapshots that the sink keeps at any age."`

	SigV4   *IcebergSigV4   `json:"sigv4,omitempty" label:"SigV4" form:"more" doc:"The AWS signature of requests to the catalog, instead of a token. It uses the credentials of 'storage'."`
	Headers *IcebergHeaders `json:"headers,omitempty" label:"Catalog headers" form:"more" doc:"The headers of every request to the catalog."`
}

// IcebergHeaders are sent to a catalog.
type IcebergHeaders struct {
	Values  map[string]string `json:"values,omitempty" flag:"catalog-header" label:"Plain catalog headers" doc:"The catalog headers that hold no credential."`
	Secrets map[string]string `json:"secrets,omitempty" ref:"secret" flag:"catalog-secret-header" label:"Secret catalog headers" doc:"The catalog headers whose values are in the named secrets."`
}

// IcebergSigV4 signs the requests to a catalog with AWS Signature Version 4.
type IcebergSigV4 struct {
	Service string `json:"service" manifest:"required" flag:"sigv4-service" label:"Signing name" doc:"The signing name of the catalog, such as 'glue' or 's3tables'."`
	Region  string `json:"region" manifest:"required" flag:"sigv4-region" label:"Signing region" doc:"The AWS region of the catalog."`
}

// IcebergColumns says where the columns of a table come from.
type IcebergColumns string

// The sources of columns.
const (
	IcebergColumnsSchema IcebergColumns = "schema" // the fields of the values' schemas
	IcebergColumnsRaw    IcebergColumns = "raw"    // the value is one binary column
)

// IcebergOAuth gets tokens by the client credentials grant of OAuth 2.0.
type IcebergOAuth struct {
	ClientID     string `json:"client_id" manifest:"required" flag:"oauth-client-id" doc:"The OAuth client id for the catalog."`
	ClientSecret string `json:"client_secret" manifest:"required" ref:"secret" flag:"oauth-client-secret" label:"Client secret name" doc:"The name of the secret with the OAuth client secret."`
	TokenURL     string `json:"token_url,omitempty" ref:"url" implied:"the catalog's own" flag:"oauth-token-url" label:"Token URL" doc:"The OAuth token endpoint."`
	Scope        string `json:"scope,omitempty" implied:"catalog" flag:"oauth-scope" doc:"The OAuth scope."`
}

// IcebergStorage says how to reach the S3-compatible store that has the table's files.
type IcebergStorage struct {
	Endpoint        string `json:"endpoint,omitempty" ref:"url" implied:"from the catalog, or AWS" flag:"s3-endpoint" doc:"The URL of the store with the table's files."`
	Region          string `json:"region,omitempty" implied:"from the catalog" flag:"s3-region" doc:"The region of the store."`
	AccessKeyID     string `json:"access_key_id,omitempty" implied:"credentials from the catalog" flag:"s3-access-key-id" doc:"The access key id for the store."`
	SecretKeySecret string `json:"secret_key_secret,omitempty" ref:"secret" flag:"s3-secret-key-secret" doc:"The secret with the secret access key for the store."`
	BrokerIdentity  bool   `json:"broker_identity,omitempty" flag:"s3-broker-identity" doc:"Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the sink."`
	Encryption      string `json:"encryption,omitempty" enum:"s3 kms dsse-kms" implied:"from the catalog, or the bucket's" flag:"s3-encryption" doc:"The server-side encryption of new files."`
	KMSKeyID        string `json:"kms_key_id,omitempty" implied:"the store's default key" flag:"s3-kms-key-id" label:"KMS key id" doc:"The key for 'kms' or 'dsse-kms' encryption."`
}

// SinkSkip names a record that an HTTP, Kafka or PostgreSQL sink gives up at its next failure. The record goes to the sink's
// dead-letter topic, or is discarded if that is impossible.
type SinkSkip struct {
	Partition int32 `json:"partition" schema:"min=0"`
	Offset    int64 `json:"offset" schema:"min=0"`
}

// SinkStatus is the progress of a sink.
type SinkStatus struct {
	SinkCounts                 // the sum over the partitions
	Partitions []SinkPartition `json:"partitions,omitempty"`
	// Set for 24 hours after records were skipped, or until the sink is resumed or changed.
	RecentlySkipped bool `json:"recently_skipped,omitempty"`
	// Set for a Kafka sink from before format version 19 that would deliver local schema ids unchanged.
	UncheckedSchemas bool `json:"unchecked_schemas,omitempty"`
	// The columns that an Iceberg sink uses, also if its definition leaves them to the default.
	Columns IcebergColumns `json:"columns,omitempty"`
	// What a record means for a PostgreSQL sink, also if its definition leaves that to the default.
	Reads SinkReads `json:"reads,omitempty"`
	// The subject that an Iceberg or PostgreSQL sink uses, also if its definition leaves it to the default.
	Subject string `json:"subject,omitempty"`
}

// SinkCounts counts each record of a sink's source once, by its outcome. The counts survive restarts and leader changes.
type SinkCounts struct {
	// Records without an outcome. Unread records are counted by their offsets, which may have gaps.
	Lag          int64 `json:"lag"`
	Delivered    int64 `json:"delivered"`
	Filtered     int64 `json:"filtered"` // By the view.
	DeadLettered int64 `json:"dead_lettered"`
	Skipped      int64 `json:"skipped"` // Offsets that retention or a purge deleted before delivery, or that a skip discarded.
}

// SinkPartition is the progress of a sink in one partition of its source.
type SinkPartition struct {
	Partition     int32 `json:"partition"`
	NextOffset    int64 `json:"next_offset"`    // Every earlier record has an outcome. -1 if unknown.
	HighWatermark int64 `json:"high_watermark"` // Exclusive.
	SinkCounts
	RefusedInRow int64     `json:"refused_in_row,omitempty"` // Dead letters since the last delivery.
	SkippedAt    time.Time `json:"skipped_at,omitzero"`      // When skipped last grew.
	Error        string    `json:"error,omitempty"`          // Why delivery is being retried, or the progress is unknown.
}
