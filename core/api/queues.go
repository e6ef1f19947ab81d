package api

// QueueSpec makes a work queue or replaces its settings: the body of PUT /v1/queues/{queue}.
type QueueSpec struct {
	Topic string `json:"topic"` // or a view; it cannot be changed
	// Start is where a new queue begins: earliest (default), latest, or a time in RFC 3339 form.
	Start string `json:"start,omitempty"`
	// LeaseMS is how long a consumer has for a record until it is delivered again; 0 for 30 s.
	LeaseMS int64 `json:"lease_ms,omitempty"`
	// MaxDeliveries is the number of failed deliveries after which a record is dead; 0 for 5 with a dead-letter topic, and for
	// no limit without one.
	MaxDeliveries int32 `json:"max_deliveries,omitempty"`
	// DeadLetterTopic gets the dead records; without one they are discarded.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
	// MaxPending bounds the records that have been delivered and are not finished; 0 for 10,000.
	MaxPending int64 `json:"max_pending,omitempty"`
}

// Queue describes a work queue. A list of queues leaves Partitions out.
type Queue struct {
	Name            string           `json:"queue"`
	Topic           string           `json:"topic"`
	LeaseMS         int64            `json:"lease_ms"`
	MaxDeliveries   int32            `json:"max_deliveries,omitempty"`
	DeadLetterTopic string           `json:"dead_letter_topic,omitempty"`
	MaxPending      int64            `json:"max_pending"`
	Backlog         QueueBacklog     `json:"backlog"`
	Partitions      []QueuePartition `json:"partitions,omitempty"`
	// Problem is set if another topic or view has taken the name of the source or of the dead-letter topic. The queue
	// does not use it until the queue is set again.
	Problem string `json:"problem,omitempty"`
}

// QueueBacklog counts the records that are not finished.
type QueueBacklog struct {
	Total int64 `json:"total"` // the sum of the others
	// Available can be received now. Unread records are counted by their offsets, so gaps count until they are passed.
	Available int64 `json:"available"`
	Leased    int64 `json:"leased"`
	Delayed   int64 `json:"delayed"` // by a negative acknowledgement, or because the view failed on them
	Dead      int64 `json:"dead"`    // not yet in the dead-letter topic
}

// QueuePartition is how far a queue has come in a partition.
type QueuePartition struct {
	Partition     int32        `json:"partition"`
	NextOffset    int64        `json:"next_offset"`    // the first that was never delivered
	HighWatermark int64        `json:"high_watermark"` // exclusive
	Backlog       QueueBacklog `json:"backlog"`
}

// QueueList answers GET /v1/queues.
type QueueList struct {
	Queues []Queue `json:"queues"`
}

// QueueReceive asks for records: the body of POST /v1/queues/{queue}/receive.
type QueueReceive struct {
	MaxRecords int    `json:"max_records,omitempty"` // 0 for 1
	WaitMS     *int64 `json:"wait_ms,omitempty"`     // how long to wait for the first; none: 10 s
	LeaseMS    int64  `json:"lease_ms,omitempty"`    // 0 for the queue's
	Text       bool   `json:"text,omitempty"`        // as in FetchRequest
}

// QueueSettle is the body of POST /v1/queues/{queue}/ack, /nack, /release, /reject and /extend.
type QueueSettle struct {
	Receipts []string `json:"receipts"`
	DelayMS  int64    `json:"delay_ms,omitempty"` // of nack: until the records are delivered again
	LeaseMS  int64    `json:"lease_ms,omitempty"` // of extend: from now on; 0 for the queue's
}
