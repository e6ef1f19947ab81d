package api

// PostgresDestination writes records to a PostgreSQL table. Such a sink has no Order, Concurrency or BatchSize.
type PostgresDestination struct {
	URL            string     `json:"url" manifest:"required" ref:"postgres" flag:"postgres" label:"Database URL" doc:"The URL of the database, as 'postgres://USER@HOST:PORT/DATABASE'. It can have the parameters 'sslmode' and 'channel_binding', but no password."`
	PasswordSecret string     `json:"password_secret,omitempty" ref:"secret" doc:"The secret with the password of the database user."`
	Table          string     `json:"table" manifest:"required" doc:"The table, which is created if it does not exist. Write it as NAME or SCHEMA.NAME."`
	Reads          SinkReads  `json:"reads,omitempty" enum:"rows events" implied:"rows if the topic is compacted at creation, else events" form:"more" doc:"The meaning of a record. With 'rows', it replaces or deletes the row with its key. With 'events', it is a new row."`
	NewFields      NewFields  `json:"new_fields,omitempty" enum:"add refuse ignore" implied:"add if a sink has created the table, else refuse" form:"more" doc:"The handling of a field for which the table has no column."`
	Subject        string     `json:"subject,omitempty" ref:"subject" implied:"the topic's value.schema.subject at creation" form:"more" doc:"The subject whose latest schema gives plain JSON values their types."`
	TLS            *ClientTLS `json:"tls,omitempty" flag:"remote-tls" label:"TLS" form:"more" doc:"The authorities and client certificate for the database."`
}

// SinkReads says what a record means for a table.
type SinkReads string

// The meanings of a record.
const (
	SinkReadsRows   SinkReads = "rows"   // it replaces the row with its key, and a tombstone deletes that row
	SinkReadsEvents SinkReads = "events" // it is appended
)

// NewFields says what a sink does with a field for which its table has no column.
type NewFields string

// The ways to handle such a field.
const (
	NewFieldsAdd    NewFields = "add"    // the table gets a column
	NewFieldsRefuse NewFields = "refuse" // the record is refused
	NewFieldsIgnore NewFields = "ignore" // the row is written without the field
)
