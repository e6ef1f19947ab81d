package api

// DeadLetterKind says which part of the broker wrote a dead letter.
type DeadLetterKind string

// The kinds of dead letters.
const (
	DeadLetterOfPipeline   DeadLetterKind = "pipeline"   // a write pipeline, for an HTTP or Kafka producer
	DeadLetterOfDerivation DeadLetterKind = "derivation" // the source topic still has the record
	DeadLetterOfQueue      DeadLetterKind = "queue"      // the source topic still has the record
	DeadLetterOfSink       DeadLetterKind = "sink"       // the source topic still has the record
)

// DeadLetterCause is the content of a dead letter's diagnostic headers. Any producer to the topic can write them.
type DeadLetterCause struct {
	Kind      DeadLetterKind `json:"kind"`
	Topic     string         `json:"topic"`     // the source topic or view; empty if the header was omitted
	Partition int32          `json:"partition"` // in the source; -1 if unknown
	Offset    int64          `json:"offset"`    // in the source; -1 if the record was never stored there

	Code    int    `json:"code,omitempty"` // the module's rejection code; 0 if it failed
	Message string `json:"message,omitempty"`
	Stage   int    `json:"stage,omitempty"`  // index, from 0
	Module  string `json:"module,omitempty"` // name@version

	Derivation string `json:"derivation,omitempty"` // absent from the dead letters of release 0.3.0

	Queue      string `json:"queue,omitempty"`
	Deliveries int    `json:"deliveries,omitempty"`

	Sink string `json:"sink,omitempty"` // then Code is the HTTP status or the Kafka error code
}

// KeyValue is the key and value of a record or header. Each is text if it is valid UTF-8, base64 otherwise, and absent
// if it is null.
type KeyValue struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_b64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_b64,omitempty"`
}

// DeadLetter is a record of a dead-letter topic.
type DeadLetter struct {
	Partition int32            `json:"partition"`
	Offset    int64            `json:"offset"`
	Timestamp int64            `json:"timestamp"`       // Unix milliseconds; -1 for none
	Cause     *DeadLetterCause `json:"cause,omitempty"` // nil if the record has no diagnostic headers
	KeyValue
	Headers []KeyValue `json:"headers,omitempty"` // without the diagnostic headers
	// ReplayedTo lists the topics that the dead letter has been replayed to.
	ReplayedTo []string `json:"replayed_to,omitempty"`
}

// DeadLetterPage is the response to GET /v1/topics/{topic}/partitions/{partition}/dead-letters.
type DeadLetterPage struct {
	DeadLetters   []DeadLetter `json:"dead_letters"`
	NextOffset    int64        `json:"next_offset"`
	HighWatermark int64        `json:"high_watermark"` // exclusive
}

// AnySource as Replay.Source selects the dead letters of all source topics.
const AnySource = "*"

// Replay is the body of POST /v1/topics/{topic}/partitions/{partition}/dead-letters/replay.
type Replay struct {
	// ID identifies the replay. With Again, requests with the same ID write each dead letter at most once.
	ID          string `json:"id"`
	Destination string `json:"destination"`
	Source      string `json:"source,omitempty"` // selects dead letters by their source topic; default: Destination
	Offset      int64  `json:"offset"`
	EndOffset   int64  `json:"end_offset"` // exclusive; at most the high watermark
	// FromStage overrides the stage at which the dead letters resume, in the destination's pipeline or in the
	// derivation whose output it is. It counts from 0; the number of stages runs none.
	FromStage *int `json:"from_stage,omitempty"`
	// Again also replays the dead letters that have been replayed to the destination before.
	Again bool `json:"again,omitempty"`
}

// ReplayOutcome is the result of replaying one dead letter.
type ReplayOutcome string

// The outcomes of a replay.
const (
	ReplayStored       ReplayOutcome = "stored"        // in the destination
	ReplayRouted       ReplayOutcome = "routed"        // only in other topics
	ReplayDropped      ReplayOutcome = "dropped"       // by the destination's pipeline
	ReplayRejected     ReplayOutcome = "rejected"      // by a stage, schema or size limit, or because it cannot resume
	ReplayDeadLettered ReplayOutcome = "dead_lettered" // again, as a new dead letter
	ReplayDuplicate    ReplayOutcome = "duplicate"     // an earlier request replayed it to the destination
	ReplaySkipped      ReplayOutcome = "skipped"       // not a dead letter, or one from another source
)

// ReplayResult is the response to a Replay. The replay is complete when NextOffset reaches its EndOffset.
type ReplayResult struct {
	Results    []ReplayedLetter `json:"results"`
	NextOffset int64            `json:"next_offset"`
	Error      *Error           `json:"error,omitempty"` // why the request stopped at NextOffset
}

// ReplayedLetter is the result for one dead letter.
type ReplayedLetter struct {
	Offset  int64          `json:"offset"` // of the dead letter
	Outcome ReplayOutcome  `json:"outcome"`
	Message string         `json:"message,omitempty"` // why it was rejected or skipped
	Written []ReplayedCopy `json:"written,omitempty"`
	// FromStage is the stage at which the dead letter resumed.
	FromStage int `json:"from_stage,omitempty"`
}

// ReplayedCopy is a record that a replay wrote.
type ReplayedCopy struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"` // -1 if unknown
}
