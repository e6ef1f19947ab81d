package api

import (
	"encoding/json"
	"time"
)

// Module is one version of an uploaded WebAssembly module.
type Module struct {
	Name    string `json:"name"`
	Version int    `json:"version" schema:"format=int32"`          // 1, 2, 3 ... per name, never reused.
	SHA256  string `json:"sha256" schema:"pattern=^[0-9a-f]{64}$"` // Of the module's bytes.
	Size    int64  `json:"size"`                                   // Bytes.
	ABI     string `json:"abi"`                                    // For example "wasmill-v1".
	// The record fields that the module reads: key, value, headers, timestamp.
	Fields    []string  `json:"fields" schema:"nullable"`
	CreatedAt time.Time `json:"created_at"`
	Builtin   string    `json:"builtin,omitempty"` // The built-in plugin, of any release, that the module is.
}

// ModuleList is the response to GET /v1/modules. It lists the newest version of every module.
type ModuleList struct {
	Modules []Module `json:"modules"`
}

// ModuleVersions is the response to GET /v1/modules/{module}/versions, oldest first.
type ModuleVersions struct {
	Versions []Module `json:"versions"`
}

// ModuleLogs is the response to GET /v1/modules/{module}/logs, oldest first.
type ModuleLogs struct {
	Lines []ModuleLogLine `json:"lines"`
}

// ModuleLogLine is a line that a module logged, wrote to standard output or standard error, or that says why it failed.
type ModuleLogLine struct {
	Number int64     `json:"number"` // Increases with each line. The parameter after refers to it.
	Time   time.Time `json:"time"`
	Level  string    `json:"level" schema:"enum=debug|info|warn|error"`
	Module string    `json:"module"`          // name@version
	Topic  string    `json:"topic,omitempty"` // The topic whose records the module was processing.
	Line   string    `json:"line"`
	// The number of lines dropped before this line by the per-second rate limit.
	Suppressed int `json:"suppressed,omitempty"`
	// The module ran in the topic's write pipeline, on records that were not stored yet.
	WritePipeline bool `json:"write_pipeline,omitempty"`
	// Tables are the lookup tables whose rows the line can quote, separated by spaces. Only the broker uses them.
	Tables string `json:"-"`
}

// DryRun runs a module on given records and changes nothing: the body of POST
// /v1/modules/{module}/dry-run.
type DryRun struct {
	// The topic name passed to the module; the topic need not exist.
	Topic     string          `json:"topic,omitempty" schema:"nullable"`
	Partition int32           `json:"partition,omitempty" schema:"nullable min=0"`
	Place     string          `json:"place,omitempty" schema:"nullable empty enum=write|view|derivation"` // Default: write.
	Config    json.RawMessage `json:"config,omitempty" schema:"nullable"`                                 // Any JSON.
	OnError   OnError         `json:"on_error,omitempty" schema:"nullable constants=OnError empty"`
	// The topic for on_error dead_letter.
	DeadLetterTopic string      `json:"dead_letter_topic,omitempty" schema:"nullable"`
	Limits          StageLimits `json:"limits,omitzero"`
	// The topic that a derivation writes to; topic when absent.
	Output string `json:"output,omitempty" schema:"nullable"`
	// As in a stage: the module gets values as JSON. The caller must be allowed to read their schemas.
	Decode bool `json:"decode,omitempty" schema:"nullable"`
	// A record can name its own partition. Each partition runs separately, unless a derivation would repartition the
	// records for the stage; they then share one state.
	Records []Record `json:"records"`
	// Return the keys and values of outputs as exact strings, as in a fetch.
	Text bool `json:"text,omitempty" schema:"nullable"`
	// A script that runs instead of a stored version. Nothing is stored. The caller must be allowed to upload
	// the module.
	Script string `json:"script,omitempty" schema:"nullable"`
	// The language of script. Default: javascript.
	Language string `json:"language,omitempty" schema:"nullable empty enum=javascript|python"`
	// A built-in plugin that runs instead of a stored version, like script.
	Plugin string `json:"plugin,omitempty" schema:"nullable"`
	// The stage's place in a chain of dry runs; only by default. The input of the first stage is compared with the
	// topic's schema, and the output of the last with its destination.
	Position string   `json:"position,omitempty" schema:"nullable empty enum=only|first|middle|last"`
	Encode   string   `json:"encode,omitempty" schema:"nullable"`    // As in a stage.
	SchemaID int      `json:"schema_id,omitempty" schema:"nullable"` // As in a stage.
	Tables   []string `json:"tables,omitempty" schema:"nullable"`    // As in a stage.
	// The inputs of a derivation that has several; place must be derivation. The records then have their indexes as
	// offsets, and share one state.
	Inputs []DerivationInput `json:"inputs,omitempty" schema:"nullable"`
	// With inputs: the topic of each record, in the order of the records.
	RecordTopics []string `json:"record_topics,omitempty" schema:"nullable"`
	// Afterwards, repeat the records for this many milliseconds, and return bench. Not with inputs.
	BenchMS int `json:"bench_ms,omitempty" schema:"nullable min=0 max=10000"`
	// As in a derivation; by default, what a new one with this stage, or with stages, would read. On rows, tombstones are
	// dropped, and so is a record for the first stage if a later one has its key.
	Reads string `json:"reads,omitempty" schema:"nullable empty enum=rows|events"`
	// All stages of the derivation in a chain of dry runs. They only decide the default of reads. A module that is not
	// stored counts as the built-in plugin of its name, or else as a stateless module.
	Stages []Stage `json:"stages,omitempty" schema:"nullable"`
}

// Plugin describes a built-in plugin.
type Plugin struct {
	Name    string          `json:"name"`
	Summary string          `json:"summary"`
	Example json.RawMessage `json:"example" schema:"object"` // A configuration.
	// It keeps state, so it runs only in a derivation.
	Stateful bool `json:"stateful,omitempty"`
}

// PluginList is the response to GET /v1/plugins.
type PluginList struct {
	Plugins []Plugin `json:"plugins"`
}

// DryRunResult is the response to a dry run.
type DryRunResult struct {
	Module    string          `json:"module"` // name@version
	Verdicts  []DryRunVerdict `json:"verdicts"`
	ElapsedNS int64           `json:"elapsed_ns"`
	Fuel      int64           `json:"fuel"`           // Fuel used by the module, in units of about an instruction.
	Logs      []DryRunLine    `json:"logs,omitempty"` // The module's log messages, standard output and standard error.
	// The number of lines omitted from the end of logs.
	LogsOmitted int              `json:"logs_omitted,omitempty" schema:"format=int64"`
	Metrics     map[string]int64 `json:"metrics,omitempty"` // Increments of the module's custom metrics.
	// Output topics that do not exist. In a pipeline, the stage would fail on records routed to them.
	MissingTopics []string `json:"missing_topics,omitempty"`
	// The findings that setting the stage would report, apart from those that verdicts and missing_topics show.
	Warnings []string `json:"warnings,omitempty"`
	// Absent without bench_ms, or if the module fails on every record.
	Bench *DryRunBench `json:"bench,omitempty"`
}

// DryRunBench is the cost of repeated runs of the records that the module does not fail on.
type DryRunBench struct {
	Records int64  `json:"records"` // Records processed in all runs.
	CPUNS   int64  `json:"cpu_ns"`  // CPU time of the broker during those runs, at most their elapsed time.
	Fuel    int64  `json:"fuel"`    // Fuel used by those runs.
	Profile []byte `json:"profile"` // Fuel by function in further runs, in the format of pprof.
}

// DryRunLine is a line that the module logged, or wrote to standard output or standard error.
type DryRunLine struct {
	Level string `json:"level" schema:"like=ModuleLogLine.level"`
	Line  string `json:"line"`
}

// DryRunVerdict is the outcome of one record. Its outputs are the records that it would become.
type DryRunVerdict struct {
	Index   int    `json:"index" schema:"format=int64"`
	Verdict string `json:"verdict" schema:"enum=kept|changed|dropped|rejected|routed"`
	Failed  bool   `json:"failed,omitempty"` // The module failed on the record, and on_error determined the verdict.
	// The stage took the record into its state, and produced no output for it. Any outputs are those of timers.
	Held bool `json:"held,omitempty"`
	// Fuel used when the record runs alone; absent if the module fails on it.
	Fuel int64 `json:"fuel,omitempty"`
	// Time taken when the record runs alone; absent if the module fails on it.
	ElapsedNS int64          `json:"elapsed_ns,omitempty"`
	Code      int            `json:"code,omitempty" schema:"format=int64"`
	Message   string         `json:"message,omitempty"`
	Outputs   []DryRunOutput `json:"outputs,omitempty"`
}

// DryRunOutput is a record that would be written. The Partition that counts is the output's own, -1
// when the key decides.
type DryRunOutput struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Record
}
