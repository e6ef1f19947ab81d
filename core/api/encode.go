package api

// EncodeRequest is the body of POST /v1/encode.
type EncodeRequest struct {
	Subject string `json:"subject"` // Its latest version is used.
	// A key or value as JSON text, so that clients can keep its numbers exact.
	JSON string `json:"json"`
}

// EncodeResult is a key or value in the schema registry's wire format.
type EncodeResult struct {
	SchemaID int    `json:"schema_id"`
	Value    []byte `json:"value_b64"`
}
