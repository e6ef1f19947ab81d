package api

import "time"

// Link describes a link, which copies topics from another cluster at their offsets.
type Link = Connector[LinkSpec, LinkStatus]

// LinkSpec is the body of PUT /v1/links/{link}.
//
// In a pattern, '*' matches any characters. A name is selected if it matches a pattern, and no pattern that begins with
// '!'.
type LinkSpec struct {
	From           KafkaConnection `json:"from" manifest:"required" flag:"from" doc:"The source cluster."`
	Topics         []string        `json:"topics" manifest:"required" max:"1000" doc:"The patterns of the topics to copy. '*' matches any characters, and a leading '!' excludes."`
	Groups         []string        `json:"groups,omitempty" default:"*" max:"1000" label:"Consumer groups" doc:"The patterns of the consumer groups whose offsets are copied, or '!*' for none."`
	StartFrom      string          `json:"start_from,omitempty" default:"earliest" form:"more" doc:"The position at which a new copy begins: 'earliest' or an RFC 3339 time. Compacted topics are copied whole."`
	KeepRecords    bool            `json:"keep_records,omitempty" form:"more" doc:"Keep records that the source deletes, and set retention locally. It cannot be changed."`
	Replication    int16           `json:"replication,omitempty" min:"1" implied:"that of other new topics" form:"more" doc:"The replication factor of new topics."`
	SchemaRegistry *SchemaRegistry `json:"schema_registry,omitempty" doc:"The source's schema registry, whose schemas are imported with their ids."`
	IgnoreSchemas  bool            `json:"ignore_schemas,omitempty" form:"more" doc:"Copy records even if the local registry may have other schemas under their ids."`
}

// SchemaRegistry says how to reach a schema registry with Confluent's API.
type SchemaRegistry struct {
	URL            string     `json:"url" manifest:"required" ref:"url" flag:"schema-registry" label:"URL" doc:"The URL of the source's schema registry. For Wasmill, it is the address of the HTTP API."`
	User           string     `json:"user,omitempty" flag:"schema-registry-user" doc:"The user for basic authentication at the schema registry."`
	PasswordSecret string     `json:"password_secret,omitempty" ref:"secret" flag:"schema-registry-password-secret" doc:"The secret with the password of the registry's user or, without a user, a bearer token."`
	TLS            *ClientTLS `json:"tls,omitempty" flag:"-" label:"TLS" doc:"The authorities and client certificate for an https URL."`
}

// LinkStatus is the progress of a link.
type LinkStatus struct {
	// Lag is the sum of the known lags of the partitions.
	Lag    int64         `json:"lag"`
	Topics []LinkedTopic `json:"topics"`
	Groups []LinkedGroup `json:"groups,omitempty"`
	// CheckedAt is when the link began its last look at the source's topics and groups.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// Schemas counts the source's schema versions that the local registry has.
	Schemas  int           `json:"schemas,omitempty"`
	Problems []LinkProblem `json:"problems,omitempty"`
}

// LinkedTopic is a topic that a link fills.
type LinkedTopic struct {
	Name string `json:"name"`
	Lag  int64  `json:"lag"`
	// Stopped is why the topic is no longer copied. It stays read-only until it is promoted or deleted.
	Stopped    string            `json:"stopped,omitempty"`
	Partitions []LinkedPartition `json:"partitions"`
}

// LinkedPartition is the progress of one partition. Offsets and lags that are unknown are -1.
type LinkedPartition struct {
	Partition int32 `json:"partition"`
	// NextOffset is the end of the local log. The link has processed all earlier offsets.
	NextOffset int64 `json:"next_offset"`
	// SourceEnd was the source's high watermark at SeenAt. It includes open transactions.
	SourceEnd int64     `json:"source_end"`
	SeenAt    time.Time `json:"seen_at,omitzero"`
	Lag       int64     `json:"lag"`
	// SkippedOffsets counts the offsets that the source deleted before the link could copy them. Skipped lists the most
	// recent ranges.
	SkippedOffsets int64         `json:"skipped_offsets,omitempty"`
	Skipped        []OffsetRange `json:"skipped,omitempty"`
	SkippedAt      time.Time     `json:"skipped_at,omitzero"` // of the last range
	Error          string        `json:"error,omitempty"`
}

// OffsetRange is the offsets from From up to, but not including, To.
type OffsetRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// LinkedGroupState says whether the consumers of a group can move to this cluster.
type LinkedGroupState string

// The states of a group.
const (
	// GroupSynced has the offsets of the source, where it has no members.
	GroupSynced LinkedGroupState = "synced"
	// GroupActiveAtSource has members at the source, so the copied offsets may be out of date.
	GroupActiveAtSource LinkedGroupState = "active_at_source"
	// GroupBehind has offsets at the source that the copy has not reached.
	GroupBehind LinkedGroupState = "behind"
	// GroupMoved has members here, or has committed here. The link leaves those offsets unchanged.
	GroupMoved LinkedGroupState = "moved"
)

// LinkedGroup is a consumer group whose offsets a link copies.
type LinkedGroup struct {
	Name  string           `json:"name"`
	State LinkedGroupState `json:"state"`
	// CheckedAt is when the link began to read the offsets that State describes.
	CheckedAt time.Time `json:"checked_at"`
}

// LinkProblem is a topic, group or schema that a link cannot copy, or a failed request to the source.
type LinkProblem struct {
	Kind    string `json:"kind"` // source, topic, group or schema
	Name    string `json:"name,omitempty"`
	Message string `json:"message"`
}

// LinkPromotion is the body of POST /v1/links/{link}/promote.
type LinkPromotion struct {
	// Topics are the linked topics to make writable. Without any, all are promoted and the link is paused.
	Topics []string `json:"topics,omitempty"`
	// Force promotes without the source, or although records are missing.
	Force bool `json:"force,omitempty"`
}

// LinkPromoted is the result of a promotion.
type LinkPromoted struct {
	// Topics has the final state of the copy. Records of the source from a partition's NextOffset on are missing.
	Topics []LinkedTopic `json:"topics"`
	// Complete means that the source confirmed that no record is missing, other than skipped ones.
	Complete bool `json:"complete"`
	// Warnings describe what may be missing or out of date.
	Warnings []string `json:"warnings,omitempty"`
}
