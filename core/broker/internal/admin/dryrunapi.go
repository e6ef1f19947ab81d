package admin

import (
	"encoding/json"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

// DryRunRequest runs a module on given records and changes nothing.
type DryRunRequest struct {
	Topic           string // as the module sees it; may not exist
	Partition       int32
	Place           string // "write" (default), "view" or "derivation"
	Config          json.RawMessage
	OnError         api.OnError
	DeadLetterTopic string
	Limits          api.StageLimits
	Output          string // of a derivation: the topic that it writes to
	Decode          bool   // as in api.Stage
	Position        string // as in api.DryRun
	Records         []record.Record
	// Draft is WebAssembly that runs instead of a stored version. It needs the permission and signature of an upload.
	Draft []byte
	// Encode, SchemaID and Tables are as in api.Stage.
	Encode   string
	SchemaID int
	Tables   []string
	// Inputs and RecordTopics are as in api.DryRun. RecordPartitions, if present, replaces Partition.
	Inputs           []api.DerivationInput
	RecordTopics     []string
	RecordPartitions []int32
	BenchMS          int // as in api.DryRun
	// Reads and Stages are as in api.DryRun.
	Reads  string
	Stages []api.Stage
}

// Destination returns the topic of the records that the stage does not route.
func (r *DryRunRequest) Destination() string {
	if r.Place == "derivation" && r.Output != "" {
		return r.Output
	}
	if r.Topic == "" && len(r.Inputs) > 0 {
		return r.Inputs[0].Topic
	}
	return r.Topic
}

// DryRunResult is what would have happened.
type DryRunResult struct {
	Module        string // name@version
	Verdicts      []DryRunVerdict
	Elapsed       time.Duration
	Fuel          int64
	Logs          []api.DryRunLine
	LogsOmitted   int // lines after those
	Metrics       map[string]int64
	MissingTopics []string // outputs name them: the stage would fail on those records
	Warnings      []string // as in api.DryRunResult
	Bench         *api.DryRunBench
}

// DryRunVerdict is what became of one record. Outputs are the records that it would become.
type DryRunVerdict struct {
	Index   int
	Verdict string // kept, changed, dropped, rejected, routed
	Failed  bool   // the module failed on it; Verdict is what on_error made of it
	Held    bool   // it went into the stage's state; any outputs are those of timers
	Code    int
	Message string
	Outputs []DryRunOutput
	Fuel    int64         // that it takes alone; 0 when the module fails on it
	Elapsed time.Duration // likewise
}

// DryRunOutput is a record that would be written.
type DryRunOutput struct {
	Topic     string
	Partition int32 // -1: by key
	record.Record
}
