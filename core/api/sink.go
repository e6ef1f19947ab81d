package api

import "time"

// Sink describes a sink.
type Sink = Connector[SinkSpec, SinkStatus]

// SinkSpec is the body of PUT /v1/sinks/{sink}. It has exactly one destination.
type SinkSpec struct {
	Topic           string              `json:"topic" manifest:"required" doc:"The topic or view to deliver. It cannot be changed."`
	StartFrom       string              `json:"start_from,omitempty" doc:"Where a new sink begins: earliest (default), latest, an offset or a time."`
	HTTP            *HTTPDestination    `json:"http,omitempty" doc:"Delivers to an HTTP endpoint."`
	Kafka           *KafkaDestination   `json:"kafka,omitempty" doc:"Delivers to a topic of another cluster."`
	Iceberg         *IcebergDestination `json:"iceberg,omitempty" doc:"Appends to an Iceberg table, exactly once."`
	Order           SinkOrder           `json:"order,omitempty" doc:"key (default), partition or none."`
	Concurrency     int                 `json:"concurrency,omitempty" doc:"Maximum requests in flight. Default: 16."`
	BatchSize       int                 `json:"batch_size,omitempty" doc:"Maximum records per request. Default: 1 for HTTP, 500 for Kafka."`
	TimeoutMS       int64               `json:"timeout_ms,omitempty" doc:"Time limit of one request. Default: 30000."`
	DeadLetterTopic string              `json:"dead_letter_topic,omitempty" doc:"Gets refused records. Without it, they halt the sink."`
}

// SinkOrder says which records of a partition wait for an earlier one to be delivered.
type SinkOrder string

// The orders of a sink.
const (
	SinkOrderKey       SinkOrder = "key" // records with the same key; records without a key do not wait
	SinkOrderPartition SinkOrder = "partition"
	SinkOrderNone      SinkOrder = "none"
)

// HTTPDestination sends records to an endpoint in POST requests.
type HTTPDestination struct {
	URL             string            `json:"url" manifest:"required" doc:"An http or https URL without credentials or a query."`
	URLSuffixSecret string            `json:"url_suffix_secret,omitempty" doc:"A secret with a path or query to append to the URL."`
	Format          SinkFormat        `json:"format,omitempty" doc:"raw, json or text. Default: raw, or json for batches."`
	SigningSecrets  []string          `json:"signing_secrets,omitempty" doc:"Secrets of the form whsec_BASE64. Each adds a signature."`
	Headers         map[string]string `json:"headers,omitempty" doc:"Headers of every request."`
	SecretHeaders   map[string]string `json:"secret_headers,omitempty" doc:"Headers whose values are in the named secrets."`
	TLS             *ClientTLS        `json:"tls,omitempty" doc:"Authorities and client certificate for an https URL."`
	ReplyTopic      string            `json:"reply_topic,omitempty" doc:"Gets the body of each successful response."`
}

// SinkFormat is the format of a request body.
type SinkFormat string

// The formats of an HTTP sink.
const (
	SinkFormatRaw  SinkFormat = "raw"  // the value is the body; the key and headers are in HTTP headers
	SinkFormatJSON SinkFormat = "json" // records as in a JSON fetch, each with its id
	SinkFormatText SinkFormat = "text" // SinkFormatJSON with keys and values as exact strings
)

// KafkaDestination writes records to a topic of another cluster.
type KafkaDestination struct {
	Connection      KafkaConnection `json:"connection" manifest:"required"`
	Topic           string          `json:"topic" manifest:"required" doc:"The remote topic, which must exist."`
	MaxMessageBytes int             `json:"max_message_bytes,omitempty" doc:"The remote topic's max.message.bytes. Default: 1048588."`
}

// IcebergDestination appends records to an Iceberg table through a REST catalog. Such a sink has no Order, Concurrency
// or BatchSize.
type IcebergDestination struct {
	Catalog     string          `json:"catalog" manifest:"required" doc:"The URL of the REST catalog, without /v1."`
	Warehouse   string          `json:"warehouse,omitempty" doc:"The warehouse, if the catalog has several."`
	Table       string          `json:"table" manifest:"required" doc:"NAMESPACE.NAME. The sink creates both if necessary."`
	TokenSecret string          `json:"token_secret,omitempty" doc:"A secret with the catalog's bearer token."`
	OAuth       *IcebergOAuth   `json:"oauth,omitempty" doc:"Client credentials for the catalog, instead of a token."`
	TLS         *ClientTLS      `json:"tls,omitempty" doc:"Authorities and client certificate for the catalog and the storage."`
	Storage     *IcebergStorage `json:"storage,omitempty" doc:"Overrides the S3 settings that the catalog provides."`

	Columns          IcebergColumns `json:"columns,omitempty" doc:"schema or raw. Default: schema if there is a subject when the sink is created."`
	Subject          string         `json:"subject,omitempty" doc:"Its latest schema gives plain JSON values their columns. Default: the topic's value.schema.subject."`
	PartitionBy      string         `json:"partition_by,omitempty" doc:"day (default), hour or none. It applies when the sink creates the table."`
	CommitIntervalMS int64          `json:"commit_interval_ms,omitempty" doc:"Time from reading a record to its commit. Default: 60000."`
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
	ClientID     string `json:"client_id" manifest:"required"`
	ClientSecret string `json:"client_secret" manifest:"required" doc:"The name of the secret that has the client's secret."`
	TokenURL     string `json:"token_url,omitempty" doc:"Default: the catalog's own token endpoint."`
	Scope        string `json:"scope,omitempty" doc:"Default: catalog."`
}

// IcebergStorage says how to reach the S3-compatible store that has the table's files.
type IcebergStorage struct {
	Endpoint        string `json:"endpoint,omitempty" doc:"The URL of the store. Default: the catalog's, or AWS."`
	Region          string `json:"region,omitempty"`
	AccessKeyID     string `json:"access_key_id,omitempty"`
	SecretKeySecret string `json:"secret_key_secret,omitempty" doc:"A secret with the secret access key."`
}

// SinkStatus is the progress of a sink.
type SinkStatus struct {
	SinkCounts                 // the sum over the partitions
	Partitions []SinkPartition `json:"partitions,omitempty"`
	// RecentlySkipped is set for 24 hours after records were skipped, or until the sink is resumed or changed.
	RecentlySkipped bool `json:"recently_skipped,omitempty"`
	// Columns and Subject are those that an Iceberg sink uses, also if its definition leaves them to the defaults.
	Columns IcebergColumns `json:"columns,omitempty"`
	Subject string         `json:"subject,omitempty"`
}

// SinkCounts counts each record of a sink's source once, by its outcome. The counts survive restarts and leader changes.
type SinkCounts struct {
	// Lag counts the records without an outcome. Unread records are counted by their offsets, which may have gaps.
	Lag          int64 `json:"lag"`
	Delivered    int64 `json:"delivered"`
	Filtered     int64 `json:"filtered"` // by the view
	DeadLettered int64 `json:"dead_lettered"`
	Skipped      int64 `json:"skipped"` // offsets that retention or a purge deleted before delivery
}

// SinkPartition is the progress of a sink in one partition of its source.
type SinkPartition struct {
	Partition     int32 `json:"partition"`
	NextOffset    int64 `json:"next_offset"`    // every earlier record has an outcome
	HighWatermark int64 `json:"high_watermark"` // exclusive
	SinkCounts
	RefusedInRow int64     `json:"refused_in_row,omitempty"` // dead letters since the last delivery
	SkippedAt    time.Time `json:"skipped_at,omitzero"`      // when Skipped last grew
	Error        string    `json:"error,omitempty"`          // why delivery is being retried, or the progress is unknown
}
