package recordjson

import "encoding/json"

// DryRun is what the body of a dry run says besides its records.
type DryRun struct {
	Topic           string
	Partition       int32
	Place           string // "write" when the body names none
	Config          []byte // compact JSON; nil for none
	OnError         string
	DeadLetterTopic string
	Limits          []byte // JSON; nil for none
	Output          string
	Position        string
	Decode          bool
	Encode          string
	SchemaID        int
	Tables          []string
	Inputs          []byte // JSON; nil for none
	Stages          []byte // JSON; nil for none
	Reads           string
	RecordTopics    []string
	BenchMS         int
	Text            bool
	Script, Plugin  *string // a draft of the module; nil for none
	Language        string  // of Script
}

// ReadDryRun reads {"topic","partition","place","config","on_error","dead_letter_topic","limits","output","decode",
// "encode","schema_id","tables","inputs","record_topics","bench_ms","position","text","script","language","plugin","reads",
// "stages","records"}. Otherwise it is like Read.
func (r *Reader) ReadDryRun(body []byte) (DryRun, error) {
	r.begin(body)
	s, d, seen := &r.scan, DryRun{}, map[string]bool{}
	err := s.object("an object", func(name []byte, at int) error {
		if seen[string(name)] {
			return s.repeated(name, at)
		}
		seen[string(name)] = true
		return r.dryRunMember(&d, name, at)
	})
	if err == nil {
		err = s.end()
	}
	if d.Place == "" {
		d.Place = "write"
	}
	return d, coded(err)
}

// dryRunMember reads the value of the member at an offset.
func (r *Reader) dryRunMember(d *DryRun, name []byte, at int) (err error) {
	s := &r.scan
	switch string(name) {
	case "topic":
		d.Topic, err = s.stringOrNull()
	case "partition":
		d.Partition, err = r.partitionNumber()
		d.Partition = max(d.Partition, 0) // null is r.Partition, which can stand for any
	case "place":
		d.Place, err = s.stringOrNull()
	case "on_error":
		d.OnError, err = s.stringOrNull()
	case "dead_letter_topic":
		d.DeadLetterTopic, err = s.stringOrNull()
	case "limits":
		d.Limits, _, err = s.anyValue()
	case "output":
		d.Output, err = s.stringOrNull()
	case "position":
		d.Position, err = s.stringOrNull()
	case "script":
		d.Script, err = optionalString(s)
	case "language":
		d.Language, err = s.stringOrNull()
	case "plugin":
		d.Plugin, err = optionalString(s)
	case "decode":
		d.Decode, err = optionalBool(s)
	case "encode":
		d.Encode, err = s.stringOrNull()
	case "schema_id":
		err = unmarshalValue(s, &d.SchemaID, at, "schema_id must be an integer")
	case "tables":
		err = unmarshalValue(s, &d.Tables, at, "tables must be a list of topic names")
	case "inputs":
		d.Inputs, _, err = s.anyValue()
	case "stages":
		d.Stages, _, err = s.anyValue()
	case "reads":
		d.Reads, err = s.stringOrNull()
	case "record_topics":
		err = unmarshalValue(s, &d.RecordTopics, at, "record_topics must be a list of topic names")
	case "bench_ms":
		err = unmarshalValue(s, &d.BenchMS, at, "bench_ms must be an integer")
	case "text":
		d.Text, err = optionalBool(s)
	case "config":
		d.Config, err = optionalCompact(s)
	case "records":
		err = r.list()
	default:
		err = s.errorAt(at, "unknown member %q; the body has topic, partition, place, config, on_error, dead_letter_topic, limits, output, decode, encode, schema_id, tables, inputs, record_topics, bench_ms, position, text, script, language, plugin, reads, stages and records", clip(name))
	}
	return err
}

// unmarshalValue reads the value of the member at an offset. mismatch is the error for a value of another type.
func unmarshalValue(s *scanner, into any, at int, mismatch string) error {
	text, _, err := s.anyValue()
	if err == nil && json.Unmarshal(text, into) != nil {
		return s.errorAt(at, "%s", mismatch)
	}
	return err
}

// optionalCompact reads any value as compact JSON, or null as nil.
func optionalCompact(s *scanner) ([]byte, error) {
	if s.null() {
		return nil, nil
	}
	text, spaced, err := s.anyValue()
	if spaced {
		text = appendCompact(nil, text)
	}
	return text, err
}

// optionalBool reads a boolean, or null as false.
func optionalBool(s *scanner) (bool, error) {
	if s.literal("true") {
		return true, nil
	}
	if !s.literal("false") && !s.null() {
		return false, s.unexpected("true or false")
	}
	return false, nil
}

// optionalString reads a string, or null as nil.
func optionalString(s *scanner) (*string, error) {
	if s.null() {
		return nil, nil
	}
	text, err := s.stringOrNull()
	return &text, err
}
