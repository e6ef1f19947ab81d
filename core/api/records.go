package api

import "encoding/json"

// Record is a record in JSON. Key and Value hold any JSON: a string stands for its bytes, anything else
// for its compact text. Bytes that are not UTF-8 go into KeyB64 and ValueB64. Headers is an object
// {"name":"value"} or a list [{"key","value"|"value_b64"}].
type Record struct {
	Key       json.RawMessage `json:"key,omitempty"`
	KeyB64    []byte          `json:"key_b64,omitempty"`
	Value     json.RawMessage `json:"value,omitempty"`
	ValueB64  []byte          `json:"value_b64,omitempty"`
	Headers   json.RawMessage `json:"headers,omitempty"`
	Timestamp json.RawMessage `json:"timestamp,omitempty"` // RFC 3339 or milliseconds; none: now
	Partition *int32          `json:"partition,omitempty"` // none: by key
}

// Records is the body of POST /v1/topics/{topic}/records.
type Records struct {
	Records []Record `json:"records"`
}

// ProduceResult is the outcome of every record of a produce request. Indexes count the request's records from 0.
type ProduceResult struct {
	Topic      string              `json:"topic"`
	Partitions []ProducedPartition `json:"partitions"`
	// Indexes of records that a transform dropped.
	Dropped  []int            `json:"dropped,omitempty" schema:"format=int64"`
	Rejected []RejectedRecord `json:"rejected,omitempty"`
	Routed   []RoutedRecord   `json:"routed,omitempty"`
	// Only with offsets: the location of each record in the request; null if the record is not in the topic or its
	// location is unknown.
	Records []*RecordPlace `json:"records,omitempty"`
}

// RecordPlace is the location of a record.
type RecordPlace struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// Count is how many records were written to the topic itself.
func (r *ProduceResult) Count() int {
	n := 0
	for _, p := range r.Partitions {
		n += p.Count
	}
	return n
}

// Err is the first partition's error, nil when every partition took its records.
func (r *ProduceResult) Err() error {
	for _, p := range r.Partitions {
		if p.Error != nil {
			return p.Error
		}
	}
	return nil
}

// ProducedPartition is the outcome in one partition. Records get offsets from base_offset on, in the order in which they
// were sent. A dropped record leaves a gap only in a record batch, or in a request with an idempotency key.
type ProducedPartition struct {
	Partition  int32 `json:"partition"`
	BaseOffset int64 `json:"base_offset"`                 // -1: nothing was written to this partition.
	Count      int   `json:"count" schema:"format=int64"` // Records written.
	// The batch was already written; the offsets are those of the original write.
	Duplicate bool   `json:"duplicate,omitempty"`
	Error     *Error `json:"error,omitempty"`
}

// RejectedRecord is a record that a transform refused.
type RejectedRecord struct {
	Index   int    `json:"index" schema:"format=int64"`
	Code    int    `json:"code" schema:"format=int64"` // The module's error code; 0 if the broker rejected the record.
	Message string `json:"message"`
	Module  string `json:"module,omitempty"` // The stage's name@version.
}

// RoutedRecord is a record that was written to another topic.
type RoutedRecord struct {
	Index     int    `json:"index" schema:"format=int64"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// DeletedRecords is the response to DELETE /v1/topics/{topic}/partitions/{partition}/records.
type DeletedRecords struct {
	Topic          string `json:"topic"`
	Partition      int32  `json:"partition"`
	LogStartOffset int64  `json:"log_start_offset"` // The first offset that can be read now.
}

// FetchRequest is the body of POST /v1/fetch.
type FetchRequest struct {
	Partitions []FetchFrom `json:"partitions" schema:"min=1"`
	MinBytes   int         `json:"min_bytes,omitempty" schema:"min=0"` // Respond as soon as this many bytes are available.
	WaitMS     int64       `json:"wait_ms,omitempty" schema:"min=0"`   // The maximum time to wait.
	// Always return keys and values as strings, which preserves JSON whitespace and long numbers.
	Text bool `json:"text,omitempty"`
	// Return only the records that match this condition of the built-in filter.
	Where string `json:"where,omitempty"`
}

// FetchFrom asks for the records of one partition from an offset on.
type FetchFrom struct {
	Topic     string `json:"topic"` // A topic or a view.
	Partition int32  `json:"partition" schema:"min=0"`
	// In JSON also "earliest", "latest" or a time in RFC 3339 form.
	Offset int64 `json:"offset" schema:"ref=FetchOffset"`
	// Default: 1 MiB. At least one batch is returned, regardless of size.
	MaxBytes int `json:"max_bytes,omitempty" schema:"min=0"`
}

// FetchHead is the header of POST /v1/fetch's binary answer; the partitions' batches follow it, in its
// order.
type FetchHead struct {
	Partitions []FetchedHead `json:"partitions"`
}

// FetchedHead is one partition's part of the header of a binary fetch response.
type FetchedHead struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// The address of the partition's leader, if that is another broker. Requests sent to the leader have lower latency.
	Leader         string `json:"leader,omitempty"`
	Error          *Error `json:"error,omitempty"`
	HighWatermark  int64  `json:"high_watermark"` // Exclusive.
	LogStartOffset int64  `json:"log_start_offset"`
	NextOffset     int64  `json:"next_offset"`           // The next offset to request.
	Length         int    `json:"length" schema:"min=0"` // Bytes of this partition's batches.
	// No leader was available, so the log may extend beyond the high watermark.
	Provisional bool `json:"provisional,omitempty"`
	// Present if the request has a condition and the partition has no error.
	Search *SearchProgress `json:"search,omitempty"`
}

// SearchProgress reports what one fetch with a condition has searched in one partition. The search continues at the
// partition's next offset, even if nothing has matched.
type SearchProgress struct {
	From     int64 `json:"from"`     // The offset at which this fetch began.
	End      int64 `json:"end"`      // The offset at which the search ends: an offset in until, or else the high watermark.
	Searched int64 `json:"searched"` // Records, including the unevaluated ones.
	// Records that were left out because the condition could not be evaluated for them.
	Unevaluated      int64              `json:"unevaluated"`
	FirstUnevaluated *UnevaluatedRecord `json:"first_unevaluated,omitempty"`
	// An open transaction begins at end. The records from there on cannot be searched until it has ended.
	OpenTransaction bool `json:"open_transaction,omitempty"`
}

// UnevaluatedRecord is a record for which a condition could not be evaluated.
type UnevaluatedRecord struct {
	Offset int64  `json:"offset"`
	Reason string `json:"reason"`
}
