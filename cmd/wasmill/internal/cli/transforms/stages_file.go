package transforms

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// stagesFile is what a file with stages may hold: what a call takes, and what 'get --json' prints besides,
// which is passed over.
type stagesFile struct {
	client.DerivationSpec
	AllWrites  *bool  `json:"all_writes"`  // of a write pipeline
	HiddenRows string `json:"hidden_rows"` // of a view

	ID        json.RawMessage `json:"id"`
	Name      json.RawMessage `json:"name"`
	Version   json.RawMessage `json:"version"`
	UpdatedAt json.RawMessage `json:"updated_at"`
	Progress  json.RawMessage `json:"progress"`
	Error     json.RawMessage `json:"error"`
	Failures  json.RawMessage `json:"failures"`
	Stats     json.RawMessage `json:"stats"`
	Candidate json.RawMessage `json:"candidate"`
	Paused    json.RawMessage `json:"paused"`
	Bypassed  json.RawMessage `json:"bypassed"`
	Warnings  json.RawMessage `json:"warnings"`
	Account   json.RawMessage `json:"account"`

	PauseReason     json.RawMessage `json:"pause_reason"`
	PausedRecord    json.RawMessage `json:"paused_record"`
	DiscardedRecord json.RawMessage `json:"discarded_record"`
	FailingSince    json.RawMessage `json:"failing_since"`
	Repartition     json.RawMessage `json:"repartition"`
	SplitGroups     json.RawMessage `json:"split_groups"`
	ReadsByDefault  json.RawMessage `json:"reads_by_default"`
	MisreadsRows    json.RawMessage `json:"misreads_rows"`
}

// parsePipeline reads YAML or JSON: one document, without members that nobody knows.
func parsePipeline(text []byte) (stagesFile, error) {
	var f stagesFile
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		var err error
		if text, err = yamlToJSON(text); err != nil {
			return f, err
		}
	}
	err := cmdline.DecodeStrictly(text, &f)
	return f, err
}

// yamlToJSON turns the one document of a text into JSON.
func yamlToJSON(text []byte) ([]byte, error) {
	d := yaml.NewDecoder(bytes.NewReader(text))
	var first yamlValue
	if err := d.Decode(&first); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	var next yaml.Node
	if err := d.Decode(&next); err == nil {
		return nil, fmt.Errorf("line %d: another document begins; only one is read", next.Line)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return json.Marshal(first)
}

// yamlValue is a value of YAML that becomes JSON as it is written: a configuration may hold numbers that no
// type of Go has, and text that YAML takes for a time.
type yamlValue struct{ value any }

// digitString matches postal codes, account numbers and phone numbers. YAML would read them as numbers, dropping the
// leading zero or plus sign and taking 01234 for octal.
var digitString = regexp.MustCompile(`^([-+]?0[0-9_]+(\.[0-9]*)?|\+[0-9]{7,})$`)

// UnmarshalYAML is called for every value, down to the last one.
func (v *yamlValue) UnmarshalYAML(n *yaml.Node) error {
	tag := n.ShortTag()
	switch {
	case n.Kind == yaml.MappingNode:
		for i := 0; i < len(n.Content); i += 2 {
			if key := n.Content[i]; key.ShortTag() == "!!null" {
				key.SetString(key.Value) // the decoder skips null keys
			}
		}
		members := map[string]yamlValue{}
		err := n.Decode(&members)
		v.value = members
		return err
	case n.Kind == yaml.SequenceNode:
		// A dash without a value is ignored, unlike an explicit null.
		n.Content = slices.DeleteFunc(n.Content, func(item *yaml.Node) bool {
			return item.ShortTag() == "!!null" && item.Value == ""
		})
		items := []*yamlValue{} // the decoder skips nulls unless the elements are pointers
		err := n.Decode(&items)
		v.value = items
		return err
	case tag == "!!timestamp", n.Style&yaml.TaggedStyle == 0 && digitString.MatchString(n.Value):
		v.value = n.Value
		return nil
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(n.Value)):
		v.value = json.Number(n.Value)
		return nil
	}
	return n.Decode(&v.value)
}

// MarshalJSON is the value alone.
func (v yamlValue) MarshalJSON() ([]byte, error) { return json.Marshal(v.value) }
