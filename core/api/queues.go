package api

import "time"

// QueueSpec creates a work queue or replaces its settings: the body of PUT /v1/queues/{queue}.
type QueueSpec struct {
	Topic string `json:"topic"` // A topic or a view. It cannot be changed.
	// The start position of a new queue: earliest (default), latest, or a time in RFC 3339 form.
	Start string `json:"start,omitempty"`
	// The time until an unfinished record is delivered again: 100 ms to 12 hours; default 30 s.
	LeaseMS int64 `json:"lease_ms,omitempty"`
	// Failed deliveries after which a record is dead; default 5 with a dead-letter topic, otherwise no limit.
	MaxDeliveries int32 `json:"max_deliveries,omitempty"`
	// The topic for dead records; without it they are discarded.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
	// Maximum number of delivered but unfinished records: default 10,000, at most 100,000.
	MaxPending int64 `json:"max_pending,omitempty"`
	// The record header that holds a job's due time, in RFC 3339 form or Unix milliseconds. No job is delivered before
	// its due time. The setting cannot be changed or removed while records are delayed or unread.
	DueHeader string `json:"due_header,omitempty"`
}

// Queue describes a work queue. A list of queues omits partitions.
type Queue struct {
	Name            string           `json:"queue"`
	Topic           string           `json:"topic"` // A topic or a view.
	LeaseMS         int64            `json:"lease_ms"`
	MaxDeliveries   int32            `json:"max_deliveries,omitempty"` // Absent if there is no limit.
	DeadLetterTopic string           `json:"dead_letter_topic,omitempty"`
	MaxPending      int64            `json:"max_pending"`
	Backlog         QueueBacklog     `json:"backlog"`
	Partitions      []QueuePartition `json:"partitions,omitempty"`
	// What prevents or endangers deliveries, and the remedy. For example, another topic has taken the name of the source.
	Problem string `json:"problem,omitempty"`
	// The record header that holds a job's due time.
	DueHeader string `json:"due_header,omitempty"`
	// With due_header: how far a due time may be after the record's timestamp. It follows from the topic's retention.
	MaxDelayMS int64 `json:"max_delay_ms,omitempty"`
	// Unfinished jobs that retention or a purge deleted, since the queue was created. Unread ones are counted by their
	// offsets, gaps included.
	DeletedJobs int64 `json:"deleted_jobs,omitempty"`
	// Dead jobs that were discarded because there was no dead-letter topic, since the queue was created.
	DiscardedJobs int64 `json:"discarded_jobs,omitempty"`
	// When a job was last deleted or discarded. Set for 24 hours, or until the queue's settings are stored again.
	RecentLossAt time.Time `json:"recent_loss_at,omitzero"`
	// The Kafka share group that owns the queue. Such a queue can only be described.
	ShareGroup string `json:"share_group,omitempty"`
}

// QueueBacklog counts the records that are not finished.
type QueueBacklog struct {
	Total int64 `json:"total"` // The sum of the other counts.
	// Can be received now. Unread records are counted by their offsets, gaps included.
	Available int64 `json:"available"`
	Leased    int64 `json:"leased"`
	Delayed   int64 `json:"delayed"` // By a due time or a negative acknowledgement, or because the view failed on them.
	Dead      int64 `json:"dead"`    // Not yet in the dead-letter topic.
}

// QueuePartition is a queue's progress in a partition.
type QueuePartition struct {
	Partition     int32        `json:"partition"`
	NextOffset    int64        `json:"next_offset"`    // The first offset that was never delivered.
	HighWatermark int64        `json:"high_watermark"` // Exclusive.
	Backlog       QueueBacklog `json:"backlog"`
}

// QueueList is the response to GET /v1/queues.
type QueueList struct {
	Queues []Queue `json:"queues"`
}

// QueueReceive asks for records: the body of POST /v1/queues/{queue}/receive.
type QueueReceive struct {
	MaxRecords int `json:"max_records,omitempty" schema:"format=int64"` // Default 1, at most 1,000.
	// How long to wait for the first record; default 10 s.
	WaitMS  *int64 `json:"wait_ms,omitempty"`
	LeaseMS int64  `json:"lease_ms,omitempty"` // Default: the queue's setting.
	Text    bool   `json:"text,omitempty"`     // Always return keys and values as strings.
}

// QueueSettle is the body of POST /v1/queues/{queue}/ack, /nack, /release, /reject and /extend.
type QueueSettle struct {
	Receipts []string `json:"receipts" schema:"max=1000"`
	DelayMS  int64    `json:"delay_ms,omitempty"` // For nack: the time until the next delivery, at most 7 days.
	LeaseMS  int64    `json:"lease_ms,omitempty"` // For extend: the lease from now on; default: the queue's setting.
}
