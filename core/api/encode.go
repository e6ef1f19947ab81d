package api

// EncodeRequest is the body of POST /v1/encode.
type EncodeRequest struct {
	Subject string `json:"subject"` // its latest version is used
	JSON    string `json:"json"`    // a key or value as JSON text, so that clients can keep its numbers exact
}

// EncodeResult is a key or value in the schema registry's wire format.
type EncodeResult struct {
	SchemaID int    `json:"schema_id"`
	Value    []byte `json:"value_b64"`
}
