// Code generated from the tags in core/api by "make generate". DO NOT EDIT.
import type { ConnectorKind } from "../api";
import type { Setting } from "./types";

export const settings: Record<ConnectorKind, Setting[]> = {
 "link": [
  {
   "path": "from",
   "type": "group",
   "label": "From",
   "hint": "The source cluster.",
   "required": true,
   "fields": [
    { "path": "from.brokers", "type": "list", "label": "Bootstrap addresses", "hint": "The bootstrap addresses of the remote cluster, as HOST:PORT. The broker's --allow-outbound must permit the host.", "required": true, "ref": "address" },
    {
     "path": "from.tls",
     "type": "optional",
     "label": "TLS",
     "hint": "Enables TLS, by default with the system's authorities.",
     "fields": [
      { "path": "from.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
      { "path": "from.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
      { "path": "from.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
      { "path": "from.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
     ]
    },
    {
     "path": "from.sasl",
     "type": "optional",
     "label": "SASL",
     "hint": "The credentials for the remote cluster.",
     "fields": [
      { "path": "from.sasl.mechanism", "type": "text", "label": "Mechanism", "hint": "The SASL mechanism of the remote cluster.", "required": true, "options": [ "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM" ] },
      { "path": "from.sasl.user", "type": "text", "label": "User", "hint": "The user in the remote cluster, for PLAIN and SCRAM." },
      { "path": "from.sasl.password_secret", "type": "text", "label": "Password secret", "hint": "The secret with the password of the SASL user.", "ref": "secret" },
      {
       "path": "from.sasl.oauth",
       "type": "optional",
       "label": "OAuth",
       "hint": "The client credentials for OAUTHBEARER.",
       "fields": [
        { "path": "from.sasl.oauth.client_id", "type": "text", "label": "Client id", "hint": "The OAuth client id.", "required": true },
        { "path": "from.sasl.oauth.client_secret", "type": "text", "label": "Client secret name", "hint": "The name of the secret with the OAuth client secret.", "required": true, "ref": "secret" },
        { "path": "from.sasl.oauth.token_url", "type": "text", "label": "Token URL", "hint": "The OAuth token endpoint. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
        { "path": "from.sasl.oauth.scope", "type": "text", "label": "Scope", "hint": "The OAuth scopes, separated by spaces." },
        { "path": "from.sasl.oauth.parameters", "type": "map", "label": "Parameters", "hint": "The further parameters of a token request, such as 'audience' or 'resource'.", "more": true },
        { "path": "from.sasl.oauth.extensions", "type": "map", "label": "Extensions", "hint": "The SASL extensions, such as 'logicalCluster' and 'identityPoolId' for Confluent Cloud." }
       ]
      },
      {
       "path": "from.sasl.aws",
       "type": "optional",
       "label": "AWS credentials",
       "hint": "The credentials for AWS_MSK_IAM.",
       "fields": [
        { "path": "from.sasl.aws.access_key_id", "type": "text", "label": "Access key id", "hint": "The access key id for Amazon MSK." },
        { "path": "from.sasl.aws.secret_key_secret", "type": "text", "label": "Secret key secret", "hint": "The secret with the secret access key for Amazon MSK.", "ref": "secret" },
        { "path": "from.sasl.aws.session_token_secret", "type": "text", "label": "Session token secret", "hint": "The secret with the session token of temporary keys.", "ref": "secret" },
        { "path": "from.sasl.aws.broker_identity", "type": "boolean", "label": "Broker identity", "hint": "Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the link or sink." }
       ]
      }
     ]
    }
   ]
  },
  { "path": "topics", "type": "list", "label": "Topics", "hint": "The patterns of the topics to copy. '*' matches any characters, and a leading '!' excludes.", "required": true },
  { "path": "groups", "type": "list", "label": "Consumer groups", "hint": "The patterns of the consumer groups whose offsets are copied, or '!*' for none.", "default": "*" },
  { "path": "start_from", "type": "text", "label": "Start from", "hint": "The position at which a new copy begins: 'earliest' or an RFC 3339 time. Compacted topics are copied whole.", "more": true, "default": "earliest" },
  { "path": "keep_records", "type": "boolean", "label": "Keep records", "hint": "Keep records that the source deletes, and set retention locally. It cannot be changed.", "more": true },
  { "path": "replication", "type": "number", "label": "Replication", "hint": "The replication factor of new topics.", "more": true, "default": "that of other new topics" },
  {
   "path": "schema_registry",
   "type": "optional",
   "label": "Schema registry",
   "hint": "The source's schema registry, whose schemas are imported with their ids.",
   "fields": [
    { "path": "schema_registry.url", "type": "text", "label": "URL", "hint": "The URL of the remote schema registry. For Wasmill, it is the address of the HTTP API. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
    { "path": "schema_registry.user", "type": "text", "label": "User", "hint": "The user for basic authentication at the schema registry." },
    { "path": "schema_registry.password_secret", "type": "text", "label": "Password secret", "hint": "The secret with the password of the registry's user or, without a user, a bearer token.", "ref": "secret" },
    {
     "path": "schema_registry.tls",
     "type": "optional",
     "label": "TLS",
     "hint": "The authorities and client certificate for an https URL.",
     "fields": [
      { "path": "schema_registry.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
      { "path": "schema_registry.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
      { "path": "schema_registry.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
      { "path": "schema_registry.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
     ]
    }
   ]
  },
  { "path": "ignore_schemas", "type": "boolean", "label": "Ignore schemas", "hint": "Copy records even if the local registry may have other schemas under their ids.", "more": true },
  { "path": "failback", "type": "boolean", "label": "Failback", "hint": "Take over the local topics whose copies were promoted at the source. Records that the source lacks move to other topics.", "more": true }
 ],
 "sink": [
  { "path": "topic", "type": "text", "label": "Topic or view", "hint": "The topic or view to deliver. It cannot be changed.", "required": true, "ref": "input" },
  { "path": "start_from", "type": "text", "label": "Start from", "hint": "The position at which a new sink begins: 'earliest', 'latest', an offset or an RFC 3339 time.", "default": "earliest" },
  {
   "path": "http",
   "type": "variant",
   "label": "HTTP endpoint",
   "hint": "Delivers to an HTTP endpoint.",
   "summary": "{url}",
   "fields": [
    { "path": "http.url", "type": "text", "label": "URL", "hint": "The http or https URL of the endpoint. It can have a query, but no credentials. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
    { "path": "http.url_suffix_secret", "type": "text", "label": "URL suffix secret", "hint": "The secret with a path or query to append to the URL.", "more": true, "ref": "secret" },
    { "path": "http.format", "type": "text", "label": "Format", "hint": "The format of the request body.", "more": true, "default": "raw, or json for batches", "options": [ "raw", "json", "text", "ndjson", "array" ] },
    { "path": "http.signing_secrets", "type": "list", "label": "Signing secrets", "hint": "The secrets with Standard Webhooks keys, as whsec_BASE64. Each adds a signature.", "ref": "secret" },
    { "path": "http.headers", "type": "map", "label": "Headers", "hint": "The headers of every request.", "more": true },
    { "path": "http.secret_headers", "type": "map", "label": "Secret headers", "hint": "The headers whose values are in the named secrets.", "more": true, "ref": "secret" },
    {
     "path": "http.tls",
     "type": "optional",
     "label": "TLS",
     "hint": "The authorities and client certificate for an https URL.",
     "more": true,
     "fields": [
      { "path": "http.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
      { "path": "http.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
      { "path": "http.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
      { "path": "http.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
     ]
    },
    { "path": "http.reply_topic", "type": "text", "label": "Reply topic", "hint": "The topic for the bodies of successful responses.", "ref": "output" },
    { "path": "http.max_attempts", "type": "number", "label": "Max attempts", "hint": "The number of failed attempts after which a record is dead-lettered. Attempts count only if other records succeed.", "more": true, "default": "no limit until the partition is blocked" },
    { "path": "http.accept_statuses", "type": "list", "label": "Accept statuses", "hint": "The status codes besides 2xx that mean delivered, such as 409.", "more": true },
    { "path": "http.retry_statuses", "type": "list", "label": "Retry statuses", "hint": "The further status codes to retry, such as 400 or 4xx.", "more": true },
    { "path": "http.refuse_statuses", "type": "list", "label": "Refuse statuses", "hint": "The further status codes that refuse a record, such as 500 or 5xx.", "more": true },
    { "path": "http.accept_if", "type": "text", "label": "Accept if", "hint": "The condition that the body of a successful response must meet, such as 'value.ok == true'. Otherwise the record is refused.", "more": true },
    { "path": "http.method", "type": "text", "label": "Method", "hint": "The method of the requests.", "more": true, "default": "POST", "options": [ "POST", "PUT", "PATCH", "DELETE", "GET" ] },
    { "path": "http.path", "type": "text", "label": "URL path", "hint": "The path or query to append to the URL, with fields of the record in braces, such as '/users/{value.id}'.", "more": true },
    { "path": "http.rate_limit", "type": "text", "label": "Rate limit", "hint": "The maximum rate of the sink's requests in the cluster, such as '100/s', '30/m' or '500/h'.", "more": true, "default": "no limit" },
    {
     "path": "http.oauth",
     "type": "optional",
     "label": "OAuth",
     "hint": "The client credentials with which the sink gets bearer tokens.",
     "more": true,
     "fields": [
      { "path": "http.oauth.client_id", "type": "text", "label": "Client id", "hint": "The OAuth client id.", "required": true },
      { "path": "http.oauth.client_secret", "type": "text", "label": "Client secret name", "hint": "The name of the secret with the OAuth client secret.", "required": true, "ref": "secret" },
      { "path": "http.oauth.token_url", "type": "text", "label": "Token URL", "hint": "The OAuth token endpoint. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
      { "path": "http.oauth.scope", "type": "text", "label": "Scope", "hint": "The OAuth scopes, separated by spaces." },
      { "path": "http.oauth.parameters", "type": "map", "label": "Parameters", "hint": "The further parameters of a token request, such as 'audience' or 'resource'.", "more": true }
     ]
    }
   ]
  },
  {
   "path": "kafka",
   "type": "variant",
   "label": "Kafka topic",
   "hint": "Delivers to a topic of another cluster.",
   "summary": "topic {topic} at {connection.brokers}",
   "fields": [
    {
     "path": "kafka.connection",
     "type": "group",
     "label": "Connection",
     "hint": "The remote cluster.",
     "required": true,
     "fields": [
      { "path": "kafka.connection.brokers", "type": "list", "label": "Bootstrap addresses", "hint": "The bootstrap addresses of the remote cluster, as HOST:PORT. The broker's --allow-outbound must permit the host.", "required": true, "ref": "address" },
      {
       "path": "kafka.connection.tls",
       "type": "optional",
       "label": "TLS",
       "hint": "Enables TLS, by default with the system's authorities.",
       "fields": [
        { "path": "kafka.connection.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
        { "path": "kafka.connection.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
        { "path": "kafka.connection.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
        { "path": "kafka.connection.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
       ]
      },
      {
       "path": "kafka.connection.sasl",
       "type": "optional",
       "label": "SASL",
       "hint": "The credentials for the remote cluster.",
       "fields": [
        { "path": "kafka.connection.sasl.mechanism", "type": "text", "label": "Mechanism", "hint": "The SASL mechanism of the remote cluster.", "required": true, "options": [ "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM" ] },
        { "path": "kafka.connection.sasl.user", "type": "text", "label": "User", "hint": "The user in the remote cluster, for PLAIN and SCRAM." },
        { "path": "kafka.connection.sasl.password_secret", "type": "text", "label": "Password secret", "hint": "The secret with the password of the SASL user.", "ref": "secret" },
        {
         "path": "kafka.connection.sasl.oauth",
         "type": "optional",
         "label": "OAuth",
         "hint": "The client credentials for OAUTHBEARER.",
         "fields": [
          { "path": "kafka.connection.sasl.oauth.client_id", "type": "text", "label": "Client id", "hint": "The OAuth client id.", "required": true },
          { "path": "kafka.connection.sasl.oauth.client_secret", "type": "text", "label": "Client secret name", "hint": "The name of the secret with the OAuth client secret.", "required": true, "ref": "secret" },
          { "path": "kafka.connection.sasl.oauth.token_url", "type": "text", "label": "Token URL", "hint": "The OAuth token endpoint. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
          { "path": "kafka.connection.sasl.oauth.scope", "type": "text", "label": "Scope", "hint": "The OAuth scopes, separated by spaces." },
          { "path": "kafka.connection.sasl.oauth.parameters", "type": "map", "label": "Parameters", "hint": "The further parameters of a token request, such as 'audience' or 'resource'.", "more": true },
          { "path": "kafka.connection.sasl.oauth.extensions", "type": "map", "label": "Extensions", "hint": "The SASL extensions, such as 'logicalCluster' and 'identityPoolId' for Confluent Cloud." }
         ]
        },
        {
         "path": "kafka.connection.sasl.aws",
         "type": "optional",
         "label": "AWS credentials",
         "hint": "The credentials for AWS_MSK_IAM.",
         "fields": [
          { "path": "kafka.connection.sasl.aws.access_key_id", "type": "text", "label": "Access key id", "hint": "The access key id for Amazon MSK." },
          { "path": "kafka.connection.sasl.aws.secret_key_secret", "type": "text", "label": "Secret key secret", "hint": "The secret with the secret access key for Amazon MSK.", "ref": "secret" },
          { "path": "kafka.connection.sasl.aws.session_token_secret", "type": "text", "label": "Session token secret", "hint": "The secret with the session token of temporary keys.", "ref": "secret" },
          { "path": "kafka.connection.sasl.aws.broker_identity", "type": "boolean", "label": "Broker identity", "hint": "Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the link or sink." }
         ]
        }
       ]
      }
     ]
    },
    { "path": "kafka.topic", "type": "text", "label": "Remote topic", "hint": "The topic in the remote cluster. It must exist.", "required": true },
    { "path": "kafka.max_message_bytes", "type": "number", "label": "Max message bytes", "hint": "The 'max.message.bytes' of the remote topic.", "more": true, "default": "1048588" },
    { "path": "kafka.compression", "type": "text", "label": "Compression", "hint": "The codec of the record batches.", "more": true, "default": "snappy, if the cluster accepts it", "options": [ "none", "gzip", "snappy", "lz4", "zstd" ] },
    { "path": "kafka.keep_partitions", "type": "boolean", "label": "Keep partitions", "hint": "Write each record to the remote partition with the number of its local one, instead of partitioning by key.", "more": true },
    {
     "path": "kafka.schema_registry",
     "type": "optional",
     "label": "Schema registry",
     "hint": "The remote schema registry, in which the sink registers the schemas of its records.",
     "fields": [
      { "path": "kafka.schema_registry.url", "type": "text", "label": "URL", "hint": "The URL of the remote schema registry. For Wasmill, it is the address of the HTTP API. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
      { "path": "kafka.schema_registry.user", "type": "text", "label": "User", "hint": "The user for basic authentication at the schema registry." },
      { "path": "kafka.schema_registry.password_secret", "type": "text", "label": "Password secret", "hint": "The secret with the password of the registry's user or, without a user, a bearer token.", "ref": "secret" },
      {
       "path": "kafka.schema_registry.tls",
       "type": "optional",
       "label": "TLS",
       "hint": "The authorities and client certificate for an https URL.",
       "fields": [
        { "path": "kafka.schema_registry.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
        { "path": "kafka.schema_registry.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
        { "path": "kafka.schema_registry.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
        { "path": "kafka.schema_registry.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
       ]
      }
     ]
    },
    { "path": "kafka.schema_ids", "type": "text", "label": "Parts with schema ids", "hint": "The parts of the records that begin with a schema id.", "more": true, "default": "those that match the local schema with their id", "options": [ "keys", "values", "both" ] },
    { "path": "kafka.keep_subjects", "type": "boolean", "label": "Keep subjects", "hint": "Register schemas under their local subjects, instead of those of the remote topic.", "more": true },
    { "path": "kafka.ignore_schemas", "type": "boolean", "label": "Ignore schemas", "hint": "Deliver local schema ids unchanged. They must mean the same to the remote consumers.", "more": true }
   ]
  },
  {
   "path": "iceberg",
   "type": "variant",
   "label": "Iceberg table",
   "hint": "Appends to an Iceberg table, exactly once.",
   "summary": "table {table} at {catalog}",
   "omits": [ "order", "concurrency", "batch_size" ],
   "fields": [
    { "path": "iceberg.catalog", "type": "text", "label": "Catalog URL", "hint": "The URL of the Iceberg REST catalog, without '/v1'. The broker's --allow-outbound must permit the host.", "required": true, "ref": "url" },
    { "path": "iceberg.warehouse", "type": "text", "label": "Warehouse", "hint": "The warehouse, if the catalog has several." },
    { "path": "iceberg.table", "type": "text", "label": "Table", "hint": "The table, which is created if it does not exist. Write it as NAMESPACE.NAME. It cannot contain '#' or '?'.", "required": true },
    { "path": "iceberg.token_secret", "type": "text", "label": "Token secret", "hint": "The secret with the catalog's bearer token.", "ref": "secret" },
    {
     "path": "iceberg.oauth",
     "type": "optional",
     "label": "OAuth",
     "hint": "The client credentials for the catalog, instead of a token.",
     "fields": [
      { "path": "iceberg.oauth.client_id", "type": "text", "label": "Client id", "hint": "The OAuth client id for the catalog.", "required": true },
      { "path": "iceberg.oauth.client_secret", "type": "text", "label": "Client secret name", "hint": "The name of the secret with the OAuth client secret.", "required": true, "ref": "secret" },
      { "path": "iceberg.oauth.token_url", "type": "text", "label": "Token URL", "hint": "The OAuth token endpoint. The broker's --allow-outbound must permit the host.", "default": "the catalog's own", "ref": "url" },
      { "path": "iceberg.oauth.scope", "type": "text", "label": "Scope", "hint": "The OAuth scope.", "default": "catalog" }
     ]
    },
    {
     "path": "iceberg.tls",
     "type": "optional",
     "label": "TLS",
     "hint": "The authorities and client certificate for the catalog and the store.",
     "more": true,
     "fields": [
      { "path": "iceberg.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
      { "path": "iceberg.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
      { "path": "iceberg.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
      { "path": "iceberg.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
     ]
    },
    {
     "path": "iceberg.storage",
     "type": "optional",
     "label": "S3 settings",
     "hint": "The settings that override those from the catalog.",
     "fields": [
      { "path": "iceberg.storage.endpoint", "type": "text", "label": "Endpoint", "hint": "The URL of the store with the table's files. The broker's --allow-outbound must permit the host.", "default": "from the catalog, or AWS", "ref": "url" },
      { "path": "iceberg.storage.region", "type": "text", "label": "Region", "hint": "The region of the store.", "default": "from the catalog" },
      { "path": "iceberg.storage.access_key_id", "type": "text", "label": "Access key id", "hint": "The access key id for the store.", "default": "credentials from the catalog" },
      { "path": "iceberg.storage.secret_key_secret", "type": "text", "label": "Secret key secret", "hint": "The secret with the secret access key for the store.", "ref": "secret" },
      { "path": "iceberg.storage.broker_identity", "type": "boolean", "label": "Broker identity", "hint": "Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the sink." },
      { "path": "iceberg.storage.encryption", "type": "text", "label": "Encryption", "hint": "The server-side encryption of new files.", "default": "from the catalog, or the bucket's", "options": [ "s3", "kms", "dsse-kms" ] },
      { "path": "iceberg.storage.kms_key_id", "type": "text", "label": "KMS key id", "hint": "The key for 'kms' or 'dsse-kms' encryption.", "default": "the store's default key" }
     ]
    },
    { "path": "iceberg.columns", "type": "text", "label": "Columns", "hint": "The columns of the table. A change needs another table.", "default": "schema if there is a subject at creation, else raw", "options": [ "schema", "raw" ] },
    { "path": "iceberg.subject", "type": "text", "label": "Subject", "hint": "The subject whose latest schema gives plain JSON values their columns.", "default": "the topic's value.schema.subject at creation", "ref": "subject" },
    { "path": "iceberg.partition_by", "type": "text", "label": "Partition by", "hint": "The partitioning of a new table by the record's timestamp.", "default": "day", "options": [ "day", "hour", "none" ] },
    { "path": "iceberg.commit_interval_ms", "type": "number", "label": "Commit interval (ms)", "hint": "The time from reading a record to its commit to the table.", "more": true, "default": "60000" },
    { "path": "iceberg.snapshot_retention_ms", "type": "number", "label": "Snapshot retention (ms)", "hint": "The age at which the sink expires its own snapshots.", "more": true },
    { "path": "iceberg.keep_snapshots", "type": "number", "label": "Keep snapshots", "hint": "The number of its latest snapshots that the sink keeps at any age.", "more": true, "default": "all, or 1 with a snapshot retention" },
    {
     "path": "iceberg.sigv4",
     "type": "optional",
     "label": "SigV4",
     "hint": "The AWS signature of requests to the catalog, instead of a token. It uses the credentials of 'storage'.",
     "more": true,
     "fields": [
      { "path": "iceberg.sigv4.service", "type": "text", "label": "Signing name", "hint": "The signing name of the catalog, such as 'glue' or 's3tables'.", "required": true },
      { "path": "iceberg.sigv4.region", "type": "text", "label": "Signing region", "hint": "The AWS region of the catalog.", "required": true }
     ]
    },
    {
     "path": "iceberg.headers",
     "type": "optional",
     "label": "Catalog headers",
     "hint": "The headers of every request to the catalog.",
     "more": true,
     "fields": [
      { "path": "iceberg.headers.values", "type": "map", "label": "Plain catalog headers", "hint": "The catalog headers that hold no credential." },
      { "path": "iceberg.headers.secrets", "type": "map", "label": "Secret catalog headers", "hint": "The catalog headers whose values are in the named secrets.", "ref": "secret" }
     ]
    }
   ]
  },
  {
   "path": "postgres",
   "type": "variant",
   "label": "PostgreSQL table",
   "hint": "Writes to a PostgreSQL table, exactly once.",
   "summary": "table {table} at {url}",
   "omits": [ "order", "concurrency", "batch_size" ],
   "fields": [
    { "path": "postgres.url", "type": "text", "label": "Database URL", "hint": "The URL of the database, as 'postgres://USER@HOST:PORT/DATABASE'. It can have the parameters 'sslmode' and 'channel_binding', but no password. The broker's --allow-outbound must permit the host.", "required": true, "ref": "postgres" },
    { "path": "postgres.password_secret", "type": "text", "label": "Password secret", "hint": "The secret with the password of the database user.", "ref": "secret" },
    { "path": "postgres.table", "type": "text", "label": "Table", "hint": "The table, which is created if it does not exist. Write it as NAME or SCHEMA.NAME.", "required": true },
    { "path": "postgres.reads", "type": "text", "label": "Reads", "hint": "The meaning of a record. With 'rows', it replaces or deletes the row with its key. With 'events', it is a new row.", "more": true, "default": "rows if the topic is compacted at creation, else events", "options": [ "rows", "events" ] },
    { "path": "postgres.new_fields", "type": "text", "label": "New fields", "hint": "The handling of a field for which the table has no column.", "more": true, "default": "add if a sink has created the table, else refuse", "options": [ "add", "refuse", "ignore" ] },
    { "path": "postgres.subject", "type": "text", "label": "Subject", "hint": "The subject whose latest schema gives plain JSON values their types.", "more": true, "default": "the topic's value.schema.subject at creation", "ref": "subject" },
    {
     "path": "postgres.tls",
     "type": "optional",
     "label": "TLS",
     "hint": "The authorities and client certificate for the database.",
     "more": true,
     "fields": [
      { "path": "postgres.tls.ca", "type": "pem", "label": "CA certificates", "hint": "The PEM certificates to trust.", "default": "the system's authorities" },
      { "path": "postgres.tls.certificate", "type": "pem", "label": "Client certificate", "hint": "The PEM certificate chain for mutual TLS." },
      { "path": "postgres.tls.key_secret", "type": "text", "label": "Key secret", "hint": "The secret with the PEM private key of the client certificate.", "ref": "secret" },
      { "path": "postgres.tls.server_name", "type": "text", "label": "Server name", "hint": "The name to verify in the remote certificate.", "default": "the host" }
     ]
    }
   ]
  },
  { "path": "order", "type": "text", "label": "Order", "hint": "The records that are delivered in order. With 'key', a record waits for the earlier records of its partition with the same key, if it has one. With 'partition', it waits for all.", "default": "key", "options": [ "key", "partition", "none" ] },
  { "path": "concurrency", "type": "number", "label": "Concurrent requests", "hint": "The maximum number of requests in flight in the cluster. Each broker can send at least one.", "default": "16" },
  { "path": "batch_size", "type": "number", "label": "Batch size", "hint": "The maximum number of records per request. A sink does not wait to fill a batch, and ends it at 1 MiB, or at 1 KiB times this setting if that is more.", "more": true, "default": "1, or 500 for a Kafka sink" },
  { "path": "timeout_ms", "type": "number", "label": "Request timeout (ms)", "hint": "The time limit of a request and its response.", "more": true, "default": "30000" },
  { "path": "dead_letter_topic", "type": "text", "label": "Dead-letter topic", "hint": "The topic for refused records, which otherwise halt the sink.", "ref": "output" }
 ],
 "source": [
  { "path": "topic", "type": "text", "label": "Topic", "hint": "The topic that stores the webhooks.", "required": true, "ref": "output" },
  { "path": "scheme", "type": "text", "label": "Scheme", "hint": "The method that verifies requests.", "default": "standard", "options": [ "standard", "github", "stripe", "shopify", "slack", "twilio", "hmac", "token" ] },
  { "path": "secrets", "type": "list", "label": "Secret", "hint": "The name of the secret, or of two during a rotation.", "required": true, "ref": "secret" },
  { "path": "token_header", "type": "text", "label": "Token header", "hint": "The header with the token of the scheme 'token'.", "more": true, "default": "Authorization, or the parameter token" },
  { "path": "headers", "type": "list", "label": "Further headers to store", "hint": "Further request headers to store with each record." },
  { "path": "key_header", "type": "text", "label": "Key header", "hint": "The header whose value becomes the record key.", "more": true },
  { "path": "key_field", "type": "text", "label": "Key field", "hint": "The path of the JSON field that becomes the record key." },
  { "path": "id_header", "type": "text", "label": "Id header", "hint": "The header that identifies a redelivery.", "more": true, "default": "depends on the scheme" },
  { "path": "id_field", "type": "text", "label": "Id field", "hint": "The path of the JSON field that identifies a redelivery.", "more": true },
  { "path": "max_body_bytes", "type": "number", "label": "Max body bytes", "hint": "The maximum size of a request body.", "more": true, "default": "1048576" },
  { "path": "public_url", "type": "text", "label": "Public URL", "hint": "The URL that the sender signs, without a query. For 'twilio', and for 'hmac' with '{url}'.", "more": true, "default": "the host and path of the request" },
  {
   "path": "hmac",
   "type": "optional",
   "label": "HMAC",
   "hint": "The signature of the scheme 'hmac'.",
   "more": true,
   "fields": [
    { "path": "hmac.header", "type": "text", "label": "Signature header", "hint": "The header with the signature.", "required": true },
    { "path": "hmac.prefix", "type": "text", "label": "Signature prefix", "hint": "The text before the signature, such as 'sha256='." },
    { "path": "hmac.algorithm", "type": "text", "label": "Algorithm", "hint": "The hash function of the signature.", "default": "sha256", "options": [ "sha256", "sha1", "sha384", "sha512" ] },
    { "path": "hmac.encoding", "type": "text", "label": "Signature encoding", "hint": "The encoding of the signature.", "default": "hex", "options": [ "hex", "base64" ] },
    { "path": "hmac.content", "type": "text", "label": "Signed content", "hint": "The signed text, with the placeholders '{body}', '{timestamp}', '{header:NAME}', '{url}' and '{form}'.", "default": "{body}" },
    { "path": "hmac.secret_encoding", "type": "text", "label": "Secret encoding", "hint": "The encoding of the signing key in the secret.", "default": "text", "options": [ "text", "hex", "base64" ] },
    { "path": "hmac.timestamp_header", "type": "text", "label": "Timestamp header", "hint": "The header with the signed timestamp. It can be the header of the signature." },
    { "path": "hmac.timestamp_prefix", "type": "text", "label": "Timestamp prefix", "hint": "The text before the timestamp, such as 't='." },
    { "path": "hmac.timestamp_format", "type": "text", "label": "Timestamp format", "hint": "The format of the timestamp.", "default": "seconds", "options": [ "seconds", "milliseconds", "rfc3339" ] },
    { "path": "hmac.tolerance_ms", "type": "number", "label": "Tolerance (ms)", "hint": "The largest difference between the timestamp and the clock of the broker.", "default": "5 minutes" }
   ]
  }
 ]
};
