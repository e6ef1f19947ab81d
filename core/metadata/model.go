package metadata

import (
	"encoding/json"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// TopicID identifies a topic. A name may be used again after a deletion, an id never is.
type TopicID uint64

// Broker is a member of the cluster.
type Broker struct {
	ID string `json:"id"`
	// Incarnation is another one in every data directory: a broker is the same only with both.
	Incarnation string    `json:"incarnation"`
	Peer        string    `json:"peer"`               // host:port at which other brokers reach it
	HTTP        string    `json:"http"`               // host:port at which clients do
	Rack        string    `json:"rack,omitempty"`     // what fails together, as a rack or a zone
	Knows       int       `json:"knows"`              // the newest version of the cluster that it knows, as KnownVersion
	Draining    bool      `json:"draining,omitempty"` // it gets no new replicas, and is to give up those that it has
	JoinedAt    time.Time `json:"joined_at"`
	// Generation counts the data directories that had this id before; see RegisterBroker.Replaces.
	Generation int `json:"generation,omitempty"`
	// Maintenance means that it leads only where no other broker can. It needs MaintenanceVersion.
	Maintenance bool `json:"maintenance,omitempty"`
}

// Assignment says which brokers have the replicas of a partition. Lists name brokers by id.
type Assignment struct {
	// Replicas are the brokers that have one, the preferred leader first.
	Replicas []string `json:"replicas"`
	// Target is where the replicas are being moved to, the preferred leader first; nil while they stay.
	Target []string `json:"target,omitempty"`
	// Moved counts how often Replicas has changed. While it is 0, they are those that found the partition's group.
	Moved int32 `json:"moved,omitempty"`
	// Founding is set if Moved was raised before any move had completed. It needs WatermarkVersion.
	Founding *Founding `json:"founding,omitempty"`
}

// Topic is a named, partitioned log.
type Topic struct {
	ID          TopicID           `json:"id"`
	Name        string            `json:"name"`
	Partitions  int32             `json:"partitions"`
	Replication int16             `json:"replication"`
	Config      map[string]string `json:"config"` // only what was set; defaults are TopicConfig's
	CreatedAt   time.Time         `json:"created_at"`
	// Assignments are where the partitions are, by number. Nil: all of them at the cluster's first broker alone; see
	// Image.Assignment.
	Assignments []Assignment `json:"assignments,omitempty"`
	// Growth lists the additions of partitions, oldest first. It omits those that preceded FlowVersion.
	Growth []Growth `json:"growth,omitempty"`
	// Link is set while a link fills the topic, and PromotedFrom is the id of the link that did. Both need
	// ConnectorVersion.
	Link         *TopicLink `json:"link,omitempty"`
	PromotedFrom uint64     `json:"promoted_from,omitempty"`
	Promotion    *Promotion `json:"promotion,omitempty"`
	// Aliases is set by a link or a restore, and stays after a promotion. It needs FlowVersion.
	Aliases *FieldAliases `json:"aliases,omitempty"`
	// Fed means that the records are not in time order, although the flow does not show it: a deleted route has written some, or
	// derivations or routes have filled the original of a linked, promoted or restored topic. It needs FlowVersion.
	Fed bool `json:"fed,omitempty"`
	// Merged means that it has rows as in Grouping.Merged, although the flow does not show it: their rekey was removed, or is in
	// the cluster that the topic was copied from. It needs FlowVersion.
	Merged bool `json:"merged,omitempty"`
	// Restoring names the backup and topic that are being copied into this topic; empty once FinishRestore is applied.
	// It needs CustodyVersion.
	Restoring string `json:"restoring,omitempty"`
	// KeysMoved stands for the additions of partitions that Growth lacks: those of a topic that this one follows (see
	// AlterTopic.Followers), and those with an unknown boundary. It needs FlowVersion.
	KeysMoved bool `json:"grown,omitempty"`
	// Unmasked is oldest first. It needs FlowVersion.
	Unmasked []Unmasked `json:"unmasked,omitempty"`
	// Held is HoldRequests or HoldAppends while a deployment holds the topic's writes. It needs FlowVersion.
	Held HoldKind `json:"held,omitempty"`
	// HoldsDelayedJobs means that a queue with a due header reads the topic, or once did. It needs MaintenanceVersion.
	HoldsDelayedJobs bool `json:"holds_delayed_jobs,omitempty"`
}

// Module is one version of an uploaded WebAssembly module. The bytes lie outside the metadata, under
// their hash.
type Module struct {
	Name      string    `json:"name"`
	Version   int       `json:"version"` // 1, 2, 3 ... per name, never reused
	SHA256    string    `json:"sha256"`  // lower-case hex of the module's bytes
	Size      int64     `json:"size"`    // bytes
	ABI       string    `json:"abi"`     // for example "wasmill-v1"
	Fields    []string  `json:"fields"`  // what the module reads: key, value, headers, timestamp
	CreatedAt time.Time `json:"created_at"`
}

// StageLimits bound one stage. Zero means the broker's default.
type StageLimits struct {
	MemoryBytes   int64 `json:"memory_bytes,omitempty"`    // linear memory of one instance
	FuelPerRecord int64 `json:"fuel_per_record,omitempty"` // about the instructions that a record may take
	FuelPerBatch  int64 `json:"fuel_per_batch,omitempty"`  // and those of all records of a batch on which it does not come to an end
}

// Stage is one step of a pipeline: a module with its configuration.
type Stage struct {
	Module          string          `json:"module"`            // a name, or name@version when a user writes it
	Version         int             `json:"version,omitempty"` // 0 when a user writes it: the newest
	Config          json.RawMessage `json:"config,omitempty"`
	OnError         abi.OnError     `json:"on_error,omitempty"`
	DeadLetterTopic string          `json:"dead_letter_topic,omitempty"`
	Limits          StageLimits     `json:"limits,omitzero"`
	Capabilities    []string        `json:"capabilities,omitzero"` // that the module is granted; nil for all
	// Routes are the other topics that the stage may write to: names, or prefixes that end in "*". nil allows all.
	Routes []string `json:"routes,omitzero"`
	// Secrets are the secrets that Config references, and one that the broker passes to a built-in plugin. See SecretRefs.
	// References to others are ordinary JSON.
	Secrets []string `json:"secrets,omitempty"`
	// Decode gives the module values as JSON, and encodes its output with the schema of the input.
	Decode bool `json:"decode,omitempty"`
	// Encode is "json", "destination" or "subject:NAME": the format of the stage's output. It implies Decode.
	// EncodePrune can precede it.
	Encode string `json:"encode,omitempty"`
	// SchemaID is the schema of the output, if Encode stands for a subject.
	SchemaID int `json:"schema_id,omitempty"`
	// Tables are the compacted topics that the module may read by key.
	Tables []string `json:"tables,omitempty"`
	// DefaultGrace is the "grace" of an aggregate or join whose Config has none. It needs DefaultsVersion.
	DefaultGrace string `json:"default_grace,omitempty"`
	// GetsRows means that this stage and the later ones get the running totals of a derivation on events as rows. It needs
	// DefaultsVersion.
	GetsRows bool `json:"gets_rows,omitempty"`
	// DefaultKeep is the "keep" of an aggregate whose Config has none. It overrides DefaultGrace, and needs DefaultsVersion.
	DefaultKeep string `json:"default_keep,omitempty"`
	// ID identifies a stage across the versions of a derivation. PutDerivation assigns one to each stateful stage.
	ID string `json:"id,omitempty"`
	// StateName is the name under which a stateful stage stores its state. PutDerivation assigns it and never reuses it
	// for another stage. It is empty in versions that predate stage ids, which name state by position.
	StateName string `json:"state_name,omitempty"`
	// KeepsKeys fails the records whose key the module changes. It needs FlowVersion.
	KeepsKeys bool `json:"keeps_keys,omitempty"`
}

// Pipeline is a topic's write pipeline. Version counts each change of this topic's pipeline.
type Pipeline struct {
	Topic     string    `json:"topic"`
	Version   uint64    `json:"version"`
	Stages    []Stage   `json:"stages"` // may be none only beside a candidate
	UpdatedAt time.Time `json:"updated_at"`
	// Candidate is what is tried; nil for nothing.
	Candidate *Candidate `json:"candidate,omitempty"`
	// AllWrites applies the pipeline also to routed, derived and dead-lettered records. It needs StateVersion.
	AllWrites bool `json:"all_writes,omitempty"`
	// Routed and RoutesNoted are as in Derivation.
	Routed      []string `json:"routed,omitempty"`
	RoutesNoted bool     `json:"routes_noted,omitempty"`
}

// Candidate are stages that may take the place of a pipeline's. They get a share of the records instead of those, or with
// neither percent nor partitions copies, and are compared.
type Candidate struct {
	Stages     []Stage `json:"stages"`
	Percent    int     `json:"percent,omitempty"`    // of the records, by key
	Partitions []int32 `json:"partitions,omitempty"` // ascending
}

// TakesRecords reports whether the candidate decides what is written of any record.
func (c *Candidate) TakesRecords() bool { return c != nil && (c.Percent > 0 || len(c.Partitions) > 0) }

// Revision is a version of a write pipeline or a derivation that another has replaced. It is kept because records
// may have been sent on their way by it of which a part is not written yet.
type Revision struct {
	Version uint64  `json:"version"`
	Stages  []Stage `json:"stages"`
	// Candidate is there if it took records.
	Candidate *Candidate `json:"candidate,omitempty"`
	AllWrites bool       `json:"all_writes,omitempty"` // as in Pipeline
	Shuffle   *Shuffle   `json:"shuffle,omitempty"`    // as in Derivation
	// Switched lists, sorted, the destinations of a pipeline that must get no more of this version's records, because a
	// deployment has replaced the pipeline together with a step that gets them. It needs FlowVersion.
	Switched []string `json:"switched,omitempty"`
}

// View is a read-only topic name: a topic seen through a read pipeline.
type View struct {
	Name      string    `json:"name"`
	Topic     string    `json:"topic"`
	Version   uint64    `json:"version"`
	Stages    []Stage   `json:"stages"`
	UpdatedAt time.Time `json:"updated_at"`
	// FirstVersion is the version at which a view with a reused name was created; lower versions belong to deleted
	// views. It is 0 for the first view of a name, and for views that were created before WatermarkVersion.
	FirstVersion uint64 `json:"first_version,omitempty"`
	// Skips stay as long as the view reads the same topic. They need DefaultsVersion.
	Skips []ViewSkip `json:"skips,omitempty"`
	// HiddenRows is HiddenRowsTombstone, HiddenRowsOmit, or empty for a view that omits them without having chosen to.
	HiddenRows string `json:"hidden_rows,omitempty"`
}

// The values of View.HiddenRows. They need DefaultsVersion.
const (
	HiddenRowsOmit      = "omit"
	HiddenRowsTombstone = "tombstone" // a record with a key that the stages hide appears as a tombstone
)

// Derivation continuously runs a topic's records through a pipeline into other topics.
type Derivation struct {
	ID        uint64    `json:"id"` // never reused; output partitions remember progress under it
	Name      string    `json:"name"`
	Topic     string    `json:"topic"`      // source
	Output    string    `json:"output"`     // where records go that no action routes elsewhere
	StartFrom string    `json:"start_from"` // where it began; see ParseStart
	Version   uint64    `json:"version"`
	Stages    []Stage   `json:"stages"`
	UpdatedAt time.Time `json:"updated_at"`
	// Retired are versions before this one that some partition of the source may still be in the middle of,
	// oldest first; see SettleDerivation.
	Retired []Revision `json:"retired,omitempty"`
	// SourcePartitions is how many partitions the source had when the derivation was made: those that it has
	// beyond were added, and are derived as a whole. 0 when a version made it that did not keep this.
	SourcePartitions int32 `json:"source_partitions,omitempty"`
	// Paused says that nothing is derived until it is resumed. Its positions stay.
	Paused bool `json:"paused,omitempty"`
	// Halted is why it has paused by itself; empty if it has not. Such a pause also ends with a new version and with a replay.
	Halted string `json:"halted,omitempty"`
	// Held means that a deployment keeps it from beginning further records. It needs FlowVersion.
	Held bool `json:"held,omitempty"`
	// HeldTail is the same for the tail of a repartitioned derivation.
	HeldTail bool `json:"held_tail,omitempty"`
	// Resumed counts how often it was resumed, also while it was not paused: tasks that rest because of a module begin
	// again each time.
	Resumed int64 `json:"resumed,omitempty"`
	// FirstID is the id that it had before its first replay under WatermarkVersion; 0 if there was none.
	FirstID uint64 `json:"first_id,omitempty"`
	// IdleTimeoutMS is how long the source may be quiet before stream time advances without records. 0 means that the
	// derivation predates the setting, and see IdleTimeoutOff for negative values. It needs WatermarkVersion.
	IdleTimeoutMS int64 `json:"idle_timeout_ms,omitempty"`
	// Removed lists the stateful stages that were removed since the last replay, oldest first. It needs WatermarkVersion.
	Removed []RemovedStage `json:"removed,omitempty"`
	// Routed lists, sorted, the topics that its modules have routed records to although no stage names them. RoutesNoted
	// means that it has never run without that list. Both need FlowVersion.
	Routed      []string `json:"routed,omitempty"`
	RoutesNoted bool     `json:"routes_noted,omitempty"`
	// Skips are the latest since the last replay, oldest first.
	Skips []Skip `json:"skips,omitempty"`
	// Strays applies to a stateful derivation that groups by the keys of a source with several partitions.
	Strays Strays `json:"strays,omitempty"`
	// RuledOut are the partitioners that a record of the source has contradicted; see StraysNone.
	RuledOut Partitioners `json:"ruled_out,omitempty"`
	// OrderedLate means that it wrote rows with new keys before their topic needed them in order. A replay clears it.
	OrderedLate bool `json:"ordered_late,omitempty"`
	// KeySchema is the id of the schema in which a count by key stores its groups, or KeySchemaUnseen. It is 0 if the state
	// may have them in any schema. It needs FlowVersion.
	KeySchema int `json:"key_schema,omitempty"`
	// KeyFormat is the spelling in which state by key stores its groups, or KeyFormatUnseen; see keyvalue.FormatOf. It is empty if
	// the state began before DefaultsVersion, and may have any spelling.
	KeyFormat string `json:"key_format,omitempty"`
	// KeyField completes a KeyFormat without a single named field; see keyvalue.Speller.Field.
	KeyField string `json:"key_field,omitempty"`
	// PassesTime means that its state has begun under WindowsVersion, so that a window advances the stream time of later stages.
	// Their results then belong to other source offsets: records that were derived in part under the other rule would lose or
	// repeat some.
	PassesTime bool `json:"passes_time,omitempty"`
	// Converted is the version that a NoteStrays or an OrderRows has made, or 0.
	Converted uint64 `json:"converted,omitempty"`
	// Reading is ReadsRows, ReadsEvents, or empty for a derivation that reads events without having chosen to. Rows is set with
	// ReadsRows.
	Reading string       `json:"reads,omitempty"`
	Rows    *RowGrouping `json:"rows,omitempty"`
	// Rebuild is set while the derivation is being rebuilt, and StandIns in the copy of that rebuild.
	Rebuild  *Rebuild  `json:"rebuild,omitempty"`
	StandIns []StandIn `json:"stand_ins,omitempty"`
	// Follows means that the copy never passes the old version, and takes over at the same offsets and stream time.
	Follows bool `json:"follows,omitempty"`
	// Backfill is set in a copy whose source is being recomputed too.
	Backfill *Backfill `json:"backfill,omitempty"`
	// Superseded means that a rebuild has left the events of an earlier version in its outputs, and has not accepted that mixture.
	Superseded bool `json:"superseded,omitempty"`
	// Inputs lists the sources if there are several. Topic is then the first of them.
	Inputs []Input `json:"inputs,omitempty"`
	// Shuffle is set if the derivation is repartitioned. Step is set only in the results of Steps.
	Shuffle *Shuffle `json:"shuffle,omitempty"`
	Step    *Step    `json:"-"`
}
