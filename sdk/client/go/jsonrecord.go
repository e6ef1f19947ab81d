package client

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// NewJSONRecord makes a record whose bytes survive the way through JSON; nil is null.
func NewJSONRecord(key, value []byte) JSONRecord {
	var r JSONRecord
	r.Key, r.KeyB64 = jsonBytes(key)
	r.Value, r.ValueB64 = jsonBytes(value)
	return r
}

func jsonBytes(b []byte) (text json.RawMessage, b64 []byte) {
	switch {
	case b == nil:
		return nil, nil
	case !utf8.Valid(b):
		return nil, b
	}
	text, err := json.Marshal(string(b))
	if err != nil { // a valid string always has a JSON form
		return nil, b
	}
	return text, nil
}

// textRecord is a record in an answer that was asked for as text.
type textRecord struct {
	textPair
	Partition int32           `json:"partition"`
	Offset    int64           `json:"offset"`
	Timestamp json.RawMessage `json:"timestamp"`
	Headers   []textPair      `json:"headers"`
}

// textPair is the key and the value of a record or of a header.
type textPair struct {
	Key      *string `json:"key"`
	KeyB64   []byte  `json:"key_b64"`
	Value    *string `json:"value"`
	ValueB64 []byte  `json:"value_b64"`
}

func (p *textPair) bytes() (key, value []byte) {
	key, value = p.KeyB64, p.ValueB64
	if p.Key != nil {
		key = []byte(*p.Key)
	}
	if p.Value != nil {
		value = []byte(*p.Value)
	}
	return key, value
}

func (r *textRecord) consumed(topic string) ConsumedRecord {
	out := ConsumedRecord{Topic: topic, Partition: r.Partition, Offset: r.Offset, Timestamp: -1}
	if at, err := time.Parse(time.RFC3339, strings.Trim(string(r.Timestamp), `"`)); err == nil {
		out.Timestamp = at.UnixMilli()
	} else if ms, err := strconv.ParseInt(string(r.Timestamp), 10, 64); err == nil { // a year that RFC 3339 cannot say
		out.Timestamp = ms
	}
	out.Key, out.Value = r.bytes()
	for i := range r.Headers {
		key, value := r.Headers[i].bytes()
		out.Headers = append(out.Headers, RecordHeader{Key: key, Value: value})
	}
	return out
}
