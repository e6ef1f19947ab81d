package api

import (
	"encoding/json"
	"time"
)

// Module is one version of an uploaded WebAssembly module.
type Module struct {
	Name      string    `json:"name"`
	Version   int       `json:"version"` // 1, 2, 3 ... per name, never reused
	SHA256    string    `json:"sha256"`  // lower-case hex of the module's bytes
	Size      int64     `json:"size"`    // bytes
	ABI       string    `json:"abi"`     // for example "wasmill-v1"
	Fields    []string  `json:"fields"`  // what the module reads: key, value, headers, timestamp
	CreatedAt time.Time `json:"created_at"`
}

// ModuleList answers GET /v1/modules with the newest version of every module.
type ModuleList struct {
	Modules []Module `json:"modules"`
}

// ModuleVersions answers GET /v1/modules/{module}/versions, oldest first.
type ModuleVersions struct {
	Versions []Module `json:"versions"`
}

// ModuleLogs answers GET /v1/modules/{module}/logs, oldest first.
type ModuleLogs struct {
	Lines []ModuleLogLine `json:"lines"`
}

// ModuleLogLine is a line that a module logged, wrote to standard output or standard error, or that says why it failed.
type ModuleLogLine struct {
	Number     int64     `json:"number"` // grows; what "after" names
	Time       time.Time `json:"time"`
	Level      string    `json:"level"`           // debug, info, warn, error
	Module     string    `json:"module"`          // name@version
	Topic      string    `json:"topic,omitempty"` // whose records the module was processing
	Line       string    `json:"line"`
	Suppressed int       `json:"suppressed,omitempty"` // lines before this one that were over the limit of the rate
	// WritePipeline says that the module ran in the topic's write pipeline, on records that were not stored yet.
	WritePipeline bool `json:"write_pipeline,omitempty"`
	// Tables are the lookup tables whose rows the line can quote, separated by spaces. Only the broker uses them.
	Tables string `json:"-"`
}

// DryRun runs a module on given records and changes nothing: the body of POST
// /v1/modules/{module}/dry-run.
type DryRun struct {
	Topic           string          `json:"topic,omitempty"` // what the module is given as topic; need not exist
	Partition       int32           `json:"partition,omitempty"`
	Place           string          `json:"place,omitempty"` // "write" (default), "view" or "derivation"
	Config          json.RawMessage `json:"config,omitempty"`
	OnError         OnError         `json:"on_error,omitempty"`
	DeadLetterTopic string          `json:"dead_letter_topic,omitempty"`
	Limits          StageLimits     `json:"limits,omitzero"`
	Output          string          `json:"output,omitempty"` // of a derivation: the topic that it writes to
	Decode          bool            `json:"decode,omitempty"` // as in Stage
	Records         []Record        `json:"records"`
	Text            bool            `json:"text,omitempty"` // as in FetchRequest
	// Script (JavaScript source) or Plugin (the name of a built-in plugin) runs instead of a stored version.
	Script string `json:"script,omitempty"`
	Plugin string `json:"plugin,omitempty"`
	// Position is the stage's place in a chain of dry runs: "only" (default), "first", "middle" or "last". The input of
	// the first stage is compared with the topic's schema, and the output of the last with its destination.
	Position string `json:"position,omitempty"`
	// Encode, SchemaID and Tables are as in Stage.
	Encode   string   `json:"encode,omitempty"`
	SchemaID int      `json:"schema_id,omitempty"`
	Tables   []string `json:"tables,omitempty"`
}

// Plugin describes a built-in plugin.
type Plugin struct {
	Name    string          `json:"name"`
	Summary string          `json:"summary"`
	Example json.RawMessage `json:"example"` // a configuration
}

// PluginList is the response to GET /v1/plugins.
type PluginList struct {
	Plugins []Plugin `json:"plugins"`
}

// DryRunResult is what would have happened, and what it took.
type DryRunResult struct {
	Module        string           `json:"module"` // name@version
	Verdicts      []DryRunVerdict  `json:"verdicts"`
	ElapsedNS     int64            `json:"elapsed_ns"`
	Fuel          int64            `json:"fuel"`
	Logs          []DryRunLine     `json:"logs,omitempty"`           // what the module said
	LogsOmitted   int              `json:"logs_omitted,omitempty"`   // lines after those
	Metrics       map[string]int64 `json:"metrics,omitempty"`        // what it added to its own
	MissingTopics []string         `json:"missing_topics,omitempty"` // outputs name them: the stage would fail on those records
	// Warnings are the findings that setting the stage would report, apart from those that Verdicts and MissingTopics show.
	Warnings []string `json:"warnings,omitempty"`
}

// DryRunLine is a line that the module logged, or wrote to standard output or standard error.
type DryRunLine struct {
	Level string `json:"level"` // debug, info, warn, error
	Line  string `json:"line"`
}

// DryRunVerdict is the outcome of one record. Outputs are the records that it would become.
type DryRunVerdict struct {
	Index     int            `json:"index"`
	Verdict   string         `json:"verdict"`              // kept, changed, dropped, rejected, routed
	Failed    bool           `json:"failed,omitempty"`     // the module failed on it; the verdict is what on_error made of it
	Held      bool           `json:"held,omitempty"`       // it went into the stage's state; any outputs are those of timers
	Fuel      int64          `json:"fuel,omitempty"`       // that it takes alone; not there for records that it fails on
	ElapsedNS int64          `json:"elapsed_ns,omitempty"` // likewise
	Code      int            `json:"code,omitempty"`
	Message   string         `json:"message,omitempty"`
	Outputs   []DryRunOutput `json:"outputs,omitempty"`
}

// DryRunOutput is a record that would be written. The Partition that counts is the output's own, -1
// when the key decides.
type DryRunOutput struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Record
	// JSONRecord is a copy of Record that is set when a response is decoded.
	//
	// Deprecated: Use Record.
	JSONRecord Record `json:"-"`
}

// UnmarshalJSON decodes an output and sets JSONRecord.
func (o *DryRunOutput) UnmarshalJSON(data []byte) error {
	type fields DryRunOutput // without this method
	err := json.Unmarshal(data, (*fields)(o))
	o.JSONRecord = o.Record
	return err
}
