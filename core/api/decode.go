package api

// DecodeRequest is the body of POST /v1/decode.
type DecodeRequest struct {
	Values []string `json:"values_b64" schema:"min=1 max=100"` // Keys or values in the schema registry's wire format.
}

// DecodeResult has one entry for each value of a DecodeRequest.
type DecodeResult struct {
	Values []DecodedValue `json:"values"`
}

// DecodedValue is a value as JSON text, or the reason why it cannot be decoded.
type DecodedValue struct {
	JSON  string `json:"json,omitempty"`  // JSON text, so that clients can keep its numbers exact.
	Error string `json:"error,omitempty"` // In place of json if the value cannot be decoded.
}
