package errcode

import (
	"net/http"
	"slices"
	"strconv"
)

// Code names one kind of failure. The number and the name are part of the protocol: neither is ever
// given a second meaning. A code is Kafka's wherever Kafka has one for the same thing; Wasmill's own
// begin at 1000.
type Code int16

// The codes. The table below says what each means.
const (
	Unknown                            Code = -1
	OffsetOutOfRange                   Code = 1
	CorruptMessage                     Code = 2
	UnknownTopicOrPartition            Code = 3
	NotLeaderOrFollower                Code = 6
	RequestTimedOut                    Code = 7
	MessageTooLarge                    Code = 10
	CoordinatorNotAvailable            Code = 15
	InvalidTopic                       Code = 17
	RecordListTooLarge                 Code = 18
	IllegalGeneration                  Code = 22
	InvalidGroupID                     Code = 24
	UnknownMemberID                    Code = 25
	InvalidSessionTimeout              Code = 26
	TopicAuthorizationFailed           Code = 29
	GroupAuthorizationFailed           Code = 30
	ClusterAuthorizationFailed         Code = 31
	InvalidTimestamp                   Code = 32
	UnsupportedVersion                 Code = 35
	TopicAlreadyExists                 Code = 36
	InvalidPartitions                  Code = 37
	InvalidReplicationFactor           Code = 38
	InvalidReplicaAssignment           Code = 39
	InvalidConfig                      Code = 40
	InvalidRequest                     Code = 42
	UnsupportedForMessageFormat        Code = 43
	OutOfOrderSequence                 Code = 45
	DuplicateSequence                  Code = 46
	InvalidProducerEpoch               Code = 47
	InvalidTxnState                    Code = 48
	InvalidProducerIDMapping           Code = 49
	InvalidTransactionTimeout          Code = 50
	ConcurrentTransactions             Code = 51
	TransactionalIDAuthorizationFailed Code = 53
	StorageFailed                      Code = 56
	AuthenticationFailed               Code = 58
	UnknownProducerID                  Code = 59
	NonEmptyGroup                      Code = 68
	GroupIDNotFound                    Code = 69
	FencedLeaderEpoch                  Code = 74
	UnsupportedCompressionType         Code = 76
	GroupMaxSizeReached                Code = 81
	InvalidRecord                      Code = 87
	ThrottlingQuotaExceeded            Code = 89
	ProducerFenced                     Code = 90
	DuplicateBrokerRegistration        Code = 101
	BrokerIDNotRegistered              Code = 102
	InconsistentClusterID              Code = 104
	TransactionalIDNotFound            Code = 105
	TransactionAbortable               Code = 120
	InvalidRecordState                 Code = 121

	InvalidJSON               Code = 1000
	UnsupportedMediaType      Code = 1001
	NotAcceptable             Code = 1002
	DiskFull                  Code = 1003
	Overloaded                Code = 1004
	ShuttingDown              Code = 1005
	RequestIncomplete         Code = 1006
	InvalidModule             Code = 1010
	UnknownModule             Code = 1011
	ModuleInUse               Code = 1012
	InvalidPipeline           Code = 1013
	UnknownView               Code = 1014
	UnknownDerivation         Code = 1015
	ViewReadOnly              Code = 1016
	AlreadyExists             Code = 1017
	TransformFailed           Code = 1018
	UnknownQueue              Code = 1019
	MethodNotAllowed          Code = 1020
	NotFound                  Code = 1021
	DecompressionTooLarge     Code = 1022
	VersionConflict           Code = 1023
	TopicInUse                Code = 1024
	OverlappingSequence       Code = 1025
	DerivationBusy            Code = 1026
	RoutingChanged            Code = 1027
	OriginNotAllowed          Code = 1028
	IdempotencyKeyReused      Code = 1029
	TooManyOpenFiles          Code = 1030
	BrokerInUse               Code = 1031
	ModuleUnavailable         Code = 1032
	AuthorizationFailed       Code = 1033
	AuthenticationUnavailable Code = 1034
	SecretInUse               Code = 1035
	AuthenticationDisabled    Code = 1036
	TableUnavailable          Code = 1037
	OutboundNotAllowed        Code = 1038
	ConnectorStopped          Code = 1039
	InvalidSignature          Code = 1040
	TopicReadOnly             Code = 1041
	RemoteFailed              Code = 1042
	LinkLagging               Code = 1043
	TierUnavailable           Code = 1044
	DirectoryCopied           Code = 1045
	TopicRestoring            Code = 1046
	DeploymentBlocked         Code = 1047
	UnknownRow                Code = 1048
	RebuildRequired           Code = 1049
)

// Info is what the table says about a code.
type Info struct {
	Code       Code
	Name       string // UPPER_SNAKE, never changes
	Retriable  bool   // the same request may succeed later, unchanged
	HTTPStatus int
	Summary    string // one sentence, for people
}

// table is sorted by code: lookup depends on it.
var table = []Info{
	{Unknown, "UNKNOWN", false, http.StatusInternalServerError, "An unexpected error occurred. See the broker's log."},
	{OffsetOutOfRange, "OFFSET_OUT_OF_RANGE", false, http.StatusRequestedRangeNotSatisfiable, "The offset is before the log start offset or after the high watermark. The response includes both."},
	{CorruptMessage, "CORRUPT_MESSAGE", false, http.StatusBadRequest, "A record batch is corrupt: its checksum, a " +
		"length or a count does not match its contents. Corruption of stored data has status 503, is retriable " +
		"and sets the field stored: true."},
	{UnknownTopicOrPartition, "UNKNOWN_TOPIC_OR_PARTITION", false, http.StatusNotFound, "The topic, view or partition does not exist."},
	{NotLeaderOrFollower, "NOT_LEADER_OR_FOLLOWER", true, http.StatusServiceUnavailable, "The partition currently has no reachable leader."},
	{RequestTimedOut, "REQUEST_TIMED_OUT", true, http.StatusGatewayTimeout, "The request timed out. A write may or may not have taken effect."},
	{MessageTooLarge, "MESSAGE_TOO_LARGE", false, http.StatusRequestEntityTooLarge, "A record or a record batch exceeds the topic's size limit."},
	{CoordinatorNotAvailable, "COORDINATOR_NOT_AVAILABLE", true, http.StatusServiceUnavailable, "The transaction coordinator, or a broker that it needs, is currently unreachable."},
	{InvalidTopic, "INVALID_TOPIC", false, http.StatusBadRequest, "The topic name is invalid or collides with another name."},
	{RecordListTooLarge, "RECORD_LIST_TOO_LARGE", false, http.StatusRequestEntityTooLarge, "The request's body size or record count exceeds the broker's limit."},
	{IllegalGeneration, "ILLEGAL_GENERATION", false, http.StatusConflict, "The group member did not own the partition in the given generation, or another process held the member id. Nothing was committed."},
	{InvalidGroupID, "INVALID_GROUP_ID", false, http.StatusBadRequest, "The consumer group name or member name is invalid."},
	{UnknownMemberID, "UNKNOWN_MEMBER_ID", false, http.StatusConflict, "The consumer group has no such member: its session timed out, it left, or it never joined. Rejoin the group."},
	{InvalidSessionTimeout, "INVALID_SESSION_TIMEOUT", false, http.StatusBadRequest, "The session timeout or rebalance timeout is out of range."},
	{TopicAuthorizationFailed, "TOPIC_AUTHORIZATION_FAILED", false, http.StatusForbidden,
		"The principal lacks a permission on the topic or view, whether or not it exists."},
	{GroupAuthorizationFailed, "GROUP_AUTHORIZATION_FAILED", false, http.StatusForbidden,
		"The principal lacks a permission on the consumer group."},
	{ClusterAuthorizationFailed, "CLUSTER_AUTHORIZATION_FAILED", false, http.StatusForbidden,
		"The principal lacks a permission on the cluster."},
	{InvalidTimestamp, "INVALID_TIMESTAMP", false, http.StatusUnprocessableEntity, "A record's timestamp differs from the broker's clock by more than the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms allow."},
	{UnsupportedVersion, "UNSUPPORTED_VERSION", false, http.StatusBadRequest, "This version of the broker does not support the request, command or format version."},
	{TopicAlreadyExists, "TOPIC_ALREADY_EXISTS", false, http.StatusConflict, "A topic or view with this name already exists."},
	{InvalidPartitions, "INVALID_PARTITIONS", false, http.StatusBadRequest, "The partition count is out of range or lower than the current count."},
	{InvalidReplicationFactor, "INVALID_REPLICATION_FACTOR", false, http.StatusBadRequest, "The replication factor is out of range or exceeds the number of brokers."},
	{InvalidReplicaAssignment, "INVALID_REPLICA_ASSIGNMENT", false, http.StatusConflict, "The replica assignment includes removed or drained brokers, or does not match the replication factor."},
	{InvalidConfig, "INVALID_CONFIG", false, http.StatusBadRequest, "A configuration key is unknown or its value is invalid."},
	{InvalidRequest, "INVALID_REQUEST", false, http.StatusBadRequest, "The request is inconsistent or incomplete."},
	{UnsupportedForMessageFormat, "UNSUPPORTED_FOR_MESSAGE_FORMAT", false, http.StatusBadRequest, "The record batch is not of format version 2."},
	{OutOfOrderSequence, "OUT_OF_ORDER_SEQUENCE", false, http.StatusConflict, "An idempotent producer's sequence number is out of order: a batch is missing."},
	{DuplicateSequence, "DUPLICATE_SEQUENCE", false, http.StatusConflict, "No longer returned. A duplicate batch succeeds, and a batch older than the deduplication window fails with OUT_OF_ORDER_SEQUENCE."},
	{InvalidProducerEpoch, "INVALID_PRODUCER_EPOCH", false, http.StatusConflict, "A producer with a newer epoch has replaced this producer, or the records' transaction has ended."},
	{InvalidTxnState, "INVALID_TXN_STATE", false, http.StatusConflict, "The transaction is committed and cannot be aborted, or it exceeds a limit."},
	{InvalidProducerIDMapping, "INVALID_PRODUCER_ID_MAPPING", false, http.StatusBadRequest, "The producer id of the transaction belongs to no transactional id: it was never issued or has expired."},
	{InvalidTransactionTimeout, "INVALID_TRANSACTION_TIMEOUT", false, http.StatusBadRequest, "The transaction timeout is out of range."},
	{ConcurrentTransactions, "CONCURRENT_TRANSACTIONS", true, http.StatusServiceUnavailable, "A transaction's outcome has not reached all of its partitions yet. Retry the request."},
	{TransactionalIDAuthorizationFailed, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", false, http.StatusForbidden,
		"The principal lacks a permission on the transactional id."},
	{StorageFailed, "STORAGE_FAILED", false, http.StatusServiceUnavailable, "The partition's storage failed. It refuses writes until the broker is restarted on a healthy disk."},
	{AuthenticationFailed, "AUTHENTICATION_FAILED", false, http.StatusUnauthorized,
		"Credentials are missing, malformed, wrong, expired or revoked."},
	{UnknownProducerID, "UNKNOWN_PRODUCER_ID", false, http.StatusConflict, "This cluster did not issue the idempotent producer's id. The id is invalid or belongs to another cluster."},
	{NonEmptyGroup, "NON_EMPTY_GROUP", false, http.StatusConflict, "The consumer group has members; it can be deleted when they have left."},
	{GroupIDNotFound, "GROUP_ID_NOT_FOUND", false, http.StatusNotFound, "The consumer group does not exist."},
	{FencedLeaderEpoch, "FENCED_LEADER_EPOCH", true, http.StatusServiceUnavailable, "The broker that received the request had already lost leadership of the partition."},
	{UnsupportedCompressionType, "UNSUPPORTED_COMPRESSION_TYPE", false, http.StatusBadRequest, "The record batch uses an unknown compression codec."},
	{GroupMaxSizeReached, "GROUP_MAX_SIZE_REACHED", false, http.StatusConflict, "The consumer group has reached its member limit."},
	{InvalidRecord, "INVALID_RECORD", false, http.StatusUnprocessableEntity, "Records are invalid or were rejected by a transform. The response lists the records and reasons."},
	{ThrottlingQuotaExceeded, "THROTTLING_QUOTA_EXCEEDED", true, http.StatusTooManyRequests, "The client exceeded its quota. Wait for the time in Retry-After."},
	{ProducerFenced, "PRODUCER_FENCED", false, http.StatusConflict, "Another producer has taken over the transactional id; this producer must stop."},
	{DuplicateBrokerRegistration, "DUPLICATE_BROKER_REGISTRATION", false, http.StatusConflict, "A broker with this id is already registered with a different data directory."},
	{BrokerIDNotRegistered, "BROKER_ID_NOT_REGISTERED", false, http.StatusNotFound, "The cluster has no broker with this id."},
	{InconsistentClusterID, "INCONSISTENT_CLUSTER_ID", false, http.StatusConflict, "The broker's data belongs to a different cluster than the one it is joining."},
	{TransactionalIDNotFound, "TRANSACTIONAL_ID_NOT_FOUND", false, http.StatusNotFound, "There is no such transactional id: it was never initialised, or has expired."},
	{TransactionAbortable, "TRANSACTION_ABORTABLE", false, http.StatusConflict, "The transaction cannot be committed: it timed out, was aborted, or its consumer group refused the offsets. Abort it and retry in a new transaction."},
	{InvalidRecordState, "INVALID_RECORD_STATE", false, http.StatusConflict, "Some work queue receipts are no longer valid: their records were redelivered, returned or abandoned. The response lists them; the other receipts took effect."},
	{InvalidJSON, "INVALID_JSON", false, http.StatusBadRequest, "The body is not valid JSON for this endpoint. The response gives the location of the error."},
	{UnsupportedMediaType, "UNSUPPORTED_MEDIA_TYPE", false, http.StatusUnsupportedMediaType, "The endpoint does not support this Content-Type."},
	{NotAcceptable, "NOT_ACCEPTABLE", false, http.StatusNotAcceptable, "The endpoint supports none of the media types in Accept."},
	{DiskFull, "DISK_FULL", true, http.StatusInsufficientStorage, "The disk is full. Reads still work, and writes resume when space is available."},
	{Overloaded, "OVERLOADED", true, http.StatusServiceUnavailable, "Too many requests are pending or waiting for a module that keeps failing. Wait for the time in Retry-After."},
	{ShuttingDown, "SHUTTING_DOWN", true, http.StatusServiceUnavailable, "The broker is shutting down or still starting."},
	{RequestIncomplete, "REQUEST_INCOMPLETE", false, http.StatusBadRequest, "The body was shorter than its declared length or arrived too slowly."},
	{InvalidModule, "INVALID_MODULE", false, http.StatusUnprocessableEntity, "The upload is not a valid WebAssembly transform module. The response gives the reason."},
	{UnknownModule, "UNKNOWN_MODULE", false, http.StatusNotFound, "The module or module version does not exist."},
	{ModuleInUse, "MODULE_IN_USE", false, http.StatusConflict, "The module version is used by a pipeline, a view or a derivation."},
	{InvalidPipeline, "INVALID_PIPELINE", false, http.StatusUnprocessableEntity, "A stage has an invalid policy, dead-letter topic, limit or configuration."},
	{UnknownView, "UNKNOWN_VIEW", false, http.StatusNotFound, "The view does not exist."},
	{UnknownDerivation, "UNKNOWN_DERIVATION", false, http.StatusNotFound, "The derivation does not exist."},
	{ViewReadOnly, "VIEW_READ_ONLY", false, http.StatusMethodNotAllowed, "Views are read-only. Write to the view's topic."},
	{AlreadyExists, "ALREADY_EXISTS", false, http.StatusConflict, "Another resource with this name already exists."},
	{TransformFailed, "TRANSFORM_FAILED", false, http.StatusUnprocessableEntity, "A derivation's module failed to finish on consecutive records. The derivation is paused until it is updated."},
	{UnknownQueue, "UNKNOWN_QUEUE", false, http.StatusNotFound, "The work queue does not exist."},
	{MethodNotAllowed, "METHOD_NOT_ALLOWED", false, http.StatusMethodNotAllowed, "The resource does not support this HTTP method. Allow lists the supported methods."},
	{NotFound, "NOT_FOUND", false, http.StatusNotFound, "No resource exists at this path."},
	{DecompressionTooLarge, "DECOMPRESSION_TOO_LARGE", false, http.StatusRequestEntityTooLarge, "The decompressed records would exceed the broker's size limit."},
	{VersionConflict, "VERSION_CONFLICT", false, http.StatusPreconditionFailed, "The resource has changed since the version in the request. Read it again."},
	{TopicInUse, "TOPIC_IN_USE", false, http.StatusConflict, "Views, derivations, pipelines, sinks or sources use the topic or view. The response lists them."},
	{OverlappingSequence, "OVERLAPPING_SEQUENCE", false, http.StatusConflict, "An idempotent producer's batch mixes written sequence numbers with others that may be unwritten. The batch was not written."},
	{DerivationBusy, "DERIVATION_BUSY", true, http.StatusServiceUnavailable, "The derivation is still finishing work from earlier versions. It accepts a new version when that work is complete."},
	{RoutingChanged, "ROUTING_CHANGED", false, http.StatusConflict, "A retried batch was partly routed by a pipeline, or to a topic, that no longer exists. The remaining records cannot be routed as in the first attempt."},
	{OriginNotAllowed, "ORIGIN_NOT_ALLOWED", false, http.StatusForbidden, "The broker's configuration does not allow the request's origin or host."},
	{IdempotencyKeyReused, "IDEMPOTENCY_KEY_REUSED", false, http.StatusUnprocessableEntity, "The Idempotency-Key was already used with different records or partitions. This request wrote nothing."},
	{TooManyOpenFiles, "TOO_MANY_OPEN_FILES", true, http.StatusServiceUnavailable, "Open file limit reached. Existing partitions still work. To add more, raise the limit (ulimit -n) or delete topics."},
	{BrokerInUse, "BROKER_IN_USE", false, http.StatusConflict, "The broker still has replicas, no other broker can replace it, or the request conflicts with a drain or with maintenance mode."},
	{ModuleUnavailable, "MODULE_UNAVAILABLE", true, http.StatusServiceUnavailable,
		"The broker cannot store or load a module: its file is missing or damaged, or the compiler cannot run."},
	{AuthorizationFailed, "AUTHORIZATION_FAILED", false, http.StatusForbidden,
		"The principal lacks a permission on another kind of resource. The response names the operation and resource."},
	{AuthenticationUnavailable, "AUTHENTICATION_UNAVAILABLE", true, http.StatusServiceUnavailable,
		"The broker cannot verify credentials: the identity provider or the metadata quorum is unreachable."},
	{SecretInUse, "SECRET_IN_USE", false, http.StatusConflict,
		"A pipeline, view or derivation references the secret, so it cannot be changed or deleted. The secret of a link, sink or source can be changed."},
	{AuthenticationDisabled, "AUTHENTICATION_DISABLED", false, http.StatusConflict,
		"Users, tokens, ACLs and quotas cannot be managed through a broker that runs without authentication."},
	{TableUnavailable, "TABLE_UNAVAILABLE", true, http.StatusServiceUnavailable,
		"A stage or request reads a lookup table that is loading, stale or over its quota on this broker. No record was dropped."},
	{OutboundNotAllowed, "OUTBOUND_NOT_ALLOWED", false, http.StatusForbidden,
		"The broker may not connect to the address of a link or sink. The operator lists addresses with --allow-outbound."},
	{ConnectorStopped, "CONNECTOR_STOPPED", true, http.StatusServiceUnavailable,
		"The link, sink or source is paused or halted, or its creator lacks a permission."},
	{InvalidSignature, "INVALID_SIGNATURE", false, http.StatusUnauthorized,
		"The signature or token of a webhook is missing, wrong or too old."},
	{TopicReadOnly, "TOPIC_READ_ONLY", false, http.StatusConflict,
		"A link fills the topic. It accepts other writes after it has been promoted."},
	{RemoteFailed, "REMOTE_FAILED", false, http.StatusBadGateway,
		"The remote system of a link or sink is unreachable or refused the request."},
	{LinkLagging, "LINK_LAGGING", false, http.StatusConflict,
		"The link has not copied everything from its source, so its topics were not promoted."},
	{TierUnavailable, "TIER_UNAVAILABLE", true, http.StatusServiceUnavailable,
		"The records are in the tier store, which is unreachable, slow or misconfigured. No record was skipped."},
	{DirectoryCopied, "DIRECTORY_COPIED", false, http.StatusConflict,
		"The broker runs on a copy of a data directory, or such a copy has taken its place. The operator must decide which one continues."},
	{TopicRestoring, "TOPIC_RESTORING", true, http.StatusServiceUnavailable,
		"The topic is being restored from a backup, and cannot be read until the restore has finished."},
	{DeploymentBlocked, "DEPLOYMENT_BLOCKED", false, http.StatusConflict,
		"A record would pass parts of both the old and the new flow, so nothing was switched. The response names the step."},
	{UnknownRow, "UNKNOWN_ROW", false, http.StatusNotFound, "The table has no row with this key, or the view does not show it."},
	{RebuildRequired, "REBUILD_REQUIRED", false, http.StatusConflict,
		"The derivation cannot make this change in place, because results of the rows that it has read would stay wrong. Rebuild it."},
}

// Info is the code's row of the table. A code that the table lacks, as one sent by a newer broker,
// is described as a failure that must not be retried.
func (c Code) Info() Info {
	i, ok := slices.BinarySearchFunc(table, c, func(row Info, c Code) int { return int(row.Code) - int(c) })
	if !ok {
		return Info{
			Code:       c,
			Name:       "CODE_" + strconv.Itoa(int(c)),
			HTTPStatus: http.StatusInternalServerError,
			Summary:    "The error code is unknown to this version.",
		}
	}
	return table[i]
}

// String is the code's name.
func (c Code) String() string { return c.Info().Name }

// Table is every code, sorted by number. The caller owns the slice.
func Table() []Info { return slices.Clone(table) }
