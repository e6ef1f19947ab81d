// Package pipeline runs records through the stages of a pipeline and returns the outcome of each.
//
// Stages run in order; each gets what the ones before it left in the topic. Records that a stage routes
// to another topic leave the pipeline. All records that come of one input record, their source, are
// rejected together: when a stage rejects one of them, nothing of the source is written, so that a producer
// may send it again. Every other outcome concerns one record.
//
// A call that fails is repeated with halves of its records, on fresh instances, until each record that
// makes the module fail has a call of its own; only those get the stage's on_error. Such calls take half of
// the instances at most, so that they do not hold up records on which no module fails.
package pipeline

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/module"
)

// ErrClosed means that the pipeline was closed; run the version that replaced it.
var ErrClosed = errors.New("pipeline is closed")

// ErrSplit means that the output of a run is too large; run fewer records at a time. See Input.MaySplit.
var ErrSplit = errors.New("the output of the batch is too large")

// StageSpec is one stage.
type StageSpec struct {
	Module          string
	Version         int
	Hash            string // SHA-256 of the module in lower-case hex
	Config          json.RawMessage
	OnError         abi.OnError
	DeadLetterTopic string
	Limits          engine.Limits // zero values: the engine's defaults
	Capabilities    []string      // see abi.CheckGrants
	Secrets         []string      // values in Config that are masked in all messages
	// StateName is the name under which a stateful stage stores its state. The default is the module's name, followed by
	// #2, #3 and so on if it is repeated.
	StateName string
	// KeepsKeys fails a record if the module passes it on with another key.
	KeepsKeys bool
	// Rekeys shows the records that the module passes on to Input.Rekey.
	Rekeys bool
	// CheckRekey, if set, is asked in place of Input.Rekey.
	CheckRekey func(context.Context, Rekeying) error
	// ComparesKeys gives a stateful module the keys of State.Keys.
	ComparesKeys bool
	// DecodeKeys, if set, returns copies of a topic's records with the keys that a stateless module gets, or nil if it gets their own.
	// An output that inherits its key has the original one. An error ends the run.
	DecodeKeys func(ctx context.Context, topic string, records []record.Record) ([]record.Record, error)
	// PlainKeys leaves the keys of a module's results as it makes them, also if they equal a decoded key.
	PlainKeys bool
	// InSourceTime means that the source's watermark holds for the stage's input, although earlier stages change timestamps.
	InSourceTime bool
	// Timing lets the stream time of later stages follow that of this stage, or of those before it.
	Timing Timing
	// Counters are the metrics of a stateful module that are stored with its state.
	Counters []string
	// TimerBytes, unless 0, lowers what the timers after one source record may produce.
	TimerBytes int
	// PauseCode, unless 0, is a rejection that pauses a derivation whatever OnError is, because the record is not at fault.
	// A failure of a timer and a refused output then pause it too: the stage has other records' data in its state.
	PauseCode uint16
	// ClosesWindows means that the outputs of the module's timers are the only trace of many records. A failure of a timer pauses a
	// derivation. So does a failure on an output, in this stage or a later one, if that stage has on_error=drop.
	ClosesWindows bool
	// UsesArrival gives a stateful module state.Table.Present as the base timestamp of its calls.
	UsesArrival bool

	// MayRoute reports whether the module may write to another topic. nil allows all.
	MayRoute func(topic string) bool
	// NewCodec, if set, provides the Codec that converts values for the module during one run.
	NewCodec func(context.Context) Codec
	// OptionalCodec is NewCodec for a stage that needs a Codec only at times. It returns nil for the other runs.
	OptionalCodec func(context.Context) Codec
	// Members, if set, is a promise about values that are JSON objects: the module's actions depend only on the top-level
	// members with these names, and it changes nothing but their values. It may then be given only those members.
	Members []string
	// OpenTables, if set, provides the stage's Tables for one run. It may wait; its error ends the run.
	OpenTables func(context.Context) (TableReader, error)
	Tables     []string
	// LooksUpEach means that the module needs one row for each value. A record that lacks the key then counts as a miss too, and
	// one that is tried in several spellings counts once. ExpectsRows means that a stage which never finds a row is wrong.
	LooksUpEach, ExpectsRows bool
	// LetterHeaders follow the diagnostic headers of the stage's dead letters.
	LetterHeaders []record.RecordHeader
}

func (s StageSpec) label() string { return fmt.Sprintf("%s@%d", s.Module, s.Version) }

// Spec is a pipeline before it is compiled.
type Spec struct {
	Name    string // for errors
	Version uint64
	Place   abi.Place
	Stages  []StageSpec
	Topic   string           // where the records come from
	Output  string           // where those go that no action sends elsewhere; empty: to Topic
	Trial   bool             // its output is only looked at: see engine.PoolOptions
	Now     func() time.Time // when records fail; nil: time.Now
	Logger  *slog.Logger     // told of records on which stages fail; nil: nothing is

	// SkipFirst and SkipLast leave out stages that run elsewhere. The others keep their indexes. If none is left, the
	// pipeline keeps every record, and does not call Input.Leave.
	SkipFirst, SkipLast int

	// Scope lets pipelines reuse each other's instances if their readers may see the same records. If it is empty, every
	// stage has instances of its own.
	Scope string
	// LogTopic is the topic that the modules' log lines are attributed to.
	LogTopic string
	// LogInputs are further topics whose records those lines can quote.
	LogInputs []string
	// NoMetrics discards the counters that the modules define.
	NoMetrics bool
	// NoLog discards the log lines of the modules.
	NoLog bool
}

func (s Spec) withDefaults() Spec {
	if s.Now == nil {
		s.Now = time.Now
	}
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	return s
}

// ModuleSource returns modules by the SHA-256 of their bytes, in lower-case hex.
type ModuleSource interface {
	Get(ctx context.Context, hash string) ([]byte, error)
}

// Pipeline is compiled and ready. Run may be called from many goroutines.
type Pipeline struct {
	name    string
	version uint64
	place   abi.Place
	stages  []*stage
	now     func() time.Time
	runs    atomic.Int64 // under way

	stateNames []string       // of the stateful stages
	finder     members.Finder // has the Members of the stages that share a parse

	// close waits for runs under way and frees the stages. Idempotent.
	close func()

	// running is held for reading by every Run, from the look at closed to its end, so that Close frees
	// nothing that a run uses. It covers closed.
	running sync.RWMutex
	closed  bool
}

type stage struct {
	index    int
	label    string
	pool     *engine.Pool
	mask     abi.Mask
	policy   abi.OnError
	dead     string // dead-letter topic
	routable func(topic string) error
	newCodec func(context.Context) Codec // may be nil, and may return nil
	reads    members.Set                 // 0 unless the module gets narrowed values
	plan     *members.Plan               // nil unless the module declares fields
	breaker  breaker
	log      failureLog
	totals   totals

	hasSchemas bool // see StageSpec.NewCodec

	stateful      bool
	stateName     string
	timerBytes    int
	takesBulk     bool // see abi.ExportBulk
	dependsOnCall bool // see abi.DependsOnCall
	offers        sharedPace

	tables     []string
	openTables func(context.Context) (TableReader, error) // nil without tables

	looksUpEach, expectsRows bool

	letterHeaders []record.RecordHeader

	plainOutputs bool // see abi.ExportPlainOutputs
	keepsKeys    bool
	rekeys       bool
	checkRekey   func(context.Context, Rekeying) error
	comparesKeys bool
	decodeKeys   func(context.Context, string, []record.Record) ([]record.Record, error)
	decodedKeys  bool // see abi.ExportDecodedKeys
	plainKeys    bool // see StageSpec.PlainKeys
	inSourceTime bool // see StageSpec.InSourceTime
	timing       Timing
	counters     []string
	pauseCode    uint16

	closesWindows bool
	usesArrival   bool
	leaders       []string // see Pipeline.findLeaders

	exhausted atomic.Int64 // records in a row that the module did not come to an end on
}

// Compile prepares every stage and starts one instance of each, so that a configuration that a module
// refuses is an error here. It does not limit the number of stages. The caller must Close the pipeline.
func Compile(ctx context.Context, e *engine.Engine, source ModuleSource, spec Spec) (*Pipeline, error) {
	if len(spec.Stages) == 0 {
		return nil, fmt.Errorf("pipeline %s has no stages", spec.Name)
	}
	spec = spec.withDefaults()
	p := &Pipeline{name: spec.Name, version: spec.Version, place: spec.Place, now: spec.Now}
	p.close = sync.OnceFunc(p.shutdown)
	end := len(spec.Stages) - spec.SkipLast
	for i := spec.SkipFirst; i < end; i++ {
		s := spec.Stages[i]
		st, err := compileStage(ctx, e, source, &spec, i)
		if err != nil {
			p.Close()
			return nil, stageError{i, s.label(), err}
		}
		st.index, st.newCodec, st.hasSchemas, st.letterHeaders = i, s.NewCodec, s.NewCodec != nil, s.LetterHeaders
		if s.NewCodec == nil {
			st.newCodec = s.OptionalCodec
		}
		st.tables, st.openTables, st.keepsKeys, st.rekeys = s.Tables, s.OpenTables, s.KeepsKeys, s.Rekeys
		st.checkRekey, st.comparesKeys, st.decodeKeys = s.CheckRekey, s.ComparesKeys, s.DecodeKeys
		st.looksUpEach, st.expectsRows = s.LooksUpEach, s.ExpectsRows
		if st.stateful {
			st.stateName = p.nameState(cmp.Or(s.StateName, s.Module))
		}
		st.log.logger = spec.Logger.With("pipeline", spec.Name, "place", spec.Place, "stage", i, "module", st.label, "on_error", st.policy)
		p.stages = append(p.stages, st)
	}
	p.findLeaders()
	p.shareParse(spec.Stages[spec.SkipFirst:end])
	if spec.Place == abi.PlaceWrite {
		p.restrictRoutes(spec.Topic)
	}
	return p, nil
}

// stageError is why a stage cannot be compiled.
type stageError struct {
	index int
	label string
	cause error
}

func (e stageError) Unwrap() error { return e.cause }

// Error names the module once, although an engine.GuestError names it too.
func (e stageError) Error() string {
	return fmt.Sprintf("stage %d (%s): %s", e.index, e.label, strings.TrimPrefix(e.cause.Error(), e.label+": "))
}

func compileStage(ctx context.Context, e *engine.Engine, source ModuleSource, in *Spec, index int) (*stage, error) {
	s := in.Stages[index]
	policy, err := in.Place.Policy(s.OnError, s.DeadLetterTopic)
	if err != nil {
		return nil, err
	}
	if fault := abi.NameFault(s.DeadLetterTopic); s.DeadLetterTopic != "" && fault != "" {
		return nil, fmt.Errorf("dead-letter topic %q: %s", s.DeadLetterTopic, fault)
	}
	m, err := load(ctx, e, source, s.Hash)
	if err != nil {
		return nil, err
	}
	defer m.Release() // the pool keeps the module
	if err := abi.CheckGrants(abi.RequiredImports(m.Info().Imports, m.Info().Exports), s.Capabilities); err != nil {
		return nil, err
	}
	stateful := abi.IsStateful(m.Info().Imports)
	if stateful && in.Place != abi.PlaceDerivation {
		return nil, ErrStatePlace
	}
	plan, err := planOf(m.Info())
	if err != nil {
		return nil, err
	}
	noLog := in.NoLog || !abi.GrantsLog(s.Capabilities)
	pool, err := m.Pool(ctx, engine.PoolOptions{
		Label: s.label(), Config: s.Config, Limits: s.Limits, Topic: in.Topic, Output: in.Output, NoLog: noLog, Trial: in.Trial,
		NoMetrics: in.NoMetrics || !abi.GrantsMetrics(s.Capabilities),
		Private:   in.Scope == "", Scope: in.Scope, LogTopic: in.LogTopic, Secrets: s.Secrets,
		LogWrite: in.Place == abi.PlaceWrite, LogTables: tablesOf(append([]StageSpec{{Tables: in.LogInputs}}, in.Stages[:index+1]...)),
	})
	if err != nil {
		return nil, err
	}
	return &stage{
		label: s.label(), pool: pool, mask: pool.Mask(), policy: policy, dead: s.DeadLetterTopic, routable: routeCheck(in, s),
		breaker: breaker{observer: pool.Observer(), module: s.label()}, log: failureLog{noReasons: noLog}, stateful: stateful, plan: plan,
		plainOutputs:  stateful && slices.Contains(m.Info().Exports, abi.ExportPlainOutputs),
		takesBulk:     stateful && plan == nil && m.Info().ABI == abi.Name && slices.Contains(m.Info().Exports, abi.ExportBulk),
		dependsOnCall: abi.DependsOnCall(m.Info().Imports),
		decodedKeys:   slices.Contains(m.Info().Exports, abi.ExportDecodedKeys),
		inSourceTime:  s.InSourceTime, timing: s.Timing, closesWindows: s.ClosesWindows, usesArrival: s.UsesArrival,
		plainKeys: s.PlainKeys, counters: s.Counters, pauseCode: s.PauseCode, timerBytes: cmp.Or(s.TimerBytes, maxTimerBytes),
	}, nil
}

// KeepsState reports whether the module with this hash is stateful.
func KeepsState(ctx context.Context, e *engine.Engine, source ModuleSource, hash string) (bool, error) {
	info, err := ModuleInfo(ctx, e, source, hash)
	return abi.IsStateful(info.Imports), err
}

// ModuleInfo describes the module with this hash.
func ModuleInfo(ctx context.Context, e *engine.Engine, source ModuleSource, hash string) (module.Info, error) {
	m, err := load(ctx, e, source, hash)
	if err != nil {
		return module.Info{}, err
	}
	defer m.Release()
	return m.Info(), nil
}

// load returns a module that the caller releases. Its bytes are read only if it is not compiled yet.
func load(ctx context.Context, e *engine.Engine, source ModuleSource, hash string) (*engine.Module, error) {
	if m := e.Loaded(hash); m != nil {
		return m, nil
	}
	wasm, err := source.Get(ctx, hash)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", engine.ErrUnavailable, err)
	}
	m, err := e.CompileStored(ctx, wasm)
	if err != nil {
		return nil, err
	}
	if sum := m.Info().SHA256; hex.EncodeToString(sum[:]) != hash {
		m.Release()
		return nil, fmt.Errorf("%w: its bytes have the SHA-256 %x, expected %s; push the module again",
			engine.ErrUnavailable, sum, hash)
	}
	return m, nil
}

// Version is the one that the pipeline was compiled as.
func (p *Pipeline) Version() uint64 { return p.version }

// StageCount is the number of stages; a nil pipeline has none.
func (p *Pipeline) StageCount() int {
	if p == nil {
		return 0
	}
	return len(p.stages)
}

// StageName is name@version of stage i, or empty when there is none.
func (p *Pipeline) StageName(i int) string {
	for _, s := range p.stages {
		if s.index == i {
			return s.label
		}
	}
	return ""
}

// DeadLetterTopics are those that stages send records to which they fail on, in the order of the stages.
func (p *Pipeline) DeadLetterTopics() []string {
	var topics []string
	for _, s := range p.stages {
		if s.dead != "" {
			topics = append(topics, s.dead)
		}
	}
	return topics
}

// Close waits for runs under way and frees the stages. Idempotent.
func (p *Pipeline) Close() { p.close() }

func (p *Pipeline) shutdown() {
	p.running.Lock()
	defer p.running.Unlock()
	p.closed = true
	for _, s := range p.stages {
		s.breaker.succeed()
		s.pool.Close()
	}
}
