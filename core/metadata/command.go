package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/rawjson"
	"github.com/wasmill/wasmill/wasm/abi"
)

// MaxCommandBytes bounds one encoded command.
const MaxCommandBytes = 1 << 20

// Command is a change of the metadata that is not applied yet. The structs of this package implement it;
// they are plain data.
type Command interface {
	// kind is the command's type in the envelope and the version of its encoding: the oldest that says
	// all of it, so that brokers of versions before read what they can carry out.
	kind() (name string, version int)
	// apply changes next, a copy that belongs to the caller, at the time at. After an error, which is an
	// *errcode.Error, next is discarded. It must copy what it keeps of the command.
	apply(next *Image, at time.Time) (Result, error)
}

// AddModule adds a version of a module, unless the newest one has the same bytes.
type AddModule struct {
	Name   string   `json:"name"`
	SHA256 string   `json:"sha256"` // lower-case hex
	Size   int64    `json:"size"`   // bytes
	ABI    string   `json:"abi"`
	Fields []string `json:"fields,omitempty"` // key, value, headers, timestamp
}

// DeleteModule removes a version of a module, or with Version 0 all of them. It is refused while
// anything names one.
type DeleteModule struct {
	Name    string `json:"name"`
	Version int    `json:"version,omitempty"`
}

// SetPipeline makes stages a topic's write pipeline. Stages without a version get the newest one now.
type SetPipeline struct {
	Topic  string  `json:"topic"`
	Stages []Stage `json:"stages"`
	// Expected is the version that the pipeline must have, 0 for none yet; nil takes any.
	Expected *uint64 `json:"expected,omitempty"`
	// Retire keeps the version before, among the last MaxRetiredPipelines of the topic.
	Retire bool `json:"retire,omitempty"`
	// Candidate is tried beside the stages, of which there may be none then; nil for nothing.
	Candidate *Candidate `json:"candidate,omitempty"`
	// AllWrites sets Pipeline.AllWrites; nil keeps the value of the current version.
	AllWrites *bool `json:"all_writes,omitempty"`
	// Standby permits a linked topic. The pipeline gets its first record after the promotion.
	Standby bool `json:"standby,omitempty"`

	NewTopics NewTopics `json:"new_topics,omitempty"`
}

// DeletePipeline removes a topic's write pipeline.
type DeletePipeline struct {
	Topic    string  `json:"topic"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
	Retire   bool    `json:"retire,omitempty"`   // as in SetPipeline
}

// PutView makes or replaces a view.
type PutView struct {
	Name     string  `json:"name"`
	Topic    string  `json:"topic"`
	Stages   []Stage `json:"stages"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
	// ReusesName sets View.FirstVersion if the command creates the view.
	ReusesName bool `json:"reuses_name,omitempty"`
	// HiddenRows is as in View.
	HiddenRows string `json:"hidden_rows,omitempty"`
}

// DeleteView removes a view.
type DeleteView struct {
	Name     string  `json:"name"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
}

// PutDerivation makes a derivation, or replaces an existing one's stages. Its topic, output and start
// cannot change, because its progress is counted in them.
type PutDerivation struct {
	Name      string  `json:"name"`
	Topic     string  `json:"topic"`
	Output    string  `json:"output"`
	StartFrom string  `json:"start_from,omitempty"` // "earliest" (default) or "latest"
	Stages    []Stage `json:"stages"`
	Expected  *uint64 `json:"expected,omitempty"` // as in SetPipeline
	// Retire keeps the version before, and its modules, until SettleDerivation. No more than
	// MaxRetiredDerivations are kept: what would add one is refused. A new derivation keeps how many partitions
	// its source has.
	Retire bool `json:"retire,omitempty"`
	// Begin is an offset or a time where the derivation begins, in place of StartFrom: a log may have commands with one
	// there, which were refused, and must stay so.
	Begin string `json:"begin,omitempty"`
	// IdleTimeoutMS sets Derivation.IdleTimeoutMS. With 0, an existing derivation keeps its value, and a new one gets
	// DefaultIdleTimeoutMS.
	IdleTimeoutMS        int64 `json:"idle_timeout_ms,omitempty"`
	DefaultIdleTimeoutMS int64 `json:"default_idle_timeout_ms,omitempty"`
	// Stateful lists the modules that keep state, as name@version: those of Stages, and those that the
	// derivation uses now. Their stages get ids and state names.
	Stateful []string `json:"stateful,omitempty"`
	// Restart lists state names. A stage that would continue one of them keeps its id, but starts with empty state.
	// Unlike the state of a removed stage, that state never returns.
	Restart []string `json:"restart,omitempty"`
	// Grouping lets the command repartition the derivation.
	Grouping *Grouping `json:"grouping,omitempty"`
	// Inputs are as in Derivation.
	Inputs []Input `json:"inputs,omitempty"`
	// Reading is as in Derivation. If it is empty, an existing derivation keeps its value. On rows, Rows replaces Grouping, and
	// Mixed lets stateless stages change although the rows that they have read keep their old results.
	Reading string       `json:"reads,omitempty"`
	Rows    *RowGrouping `json:"rows,omitempty"`
	Mixed   bool         `json:"mixed,omitempty"`

	NewTopics NewTopics `json:"new_topics,omitempty"`
}

// AlterDerivation pauses a derivation, resumes it, or lets it begin anew.
type AlterDerivation struct {
	Name   string `json:"name"`
	Paused *bool  `json:"paused,omitempty"` // nil: unchanged; false also begins again what rests because of a module
	// StartFrom is where it begins anew, see ParseStart; empty: it goes on where it is.
	StartFrom string  `json:"start_from,omitempty"`
	Expected  *uint64 `json:"expected,omitempty"` // as in SetPipeline
	// Grouping, that of the Expected version, lets a derivation that begins anew change its repartitioning.
	Grouping *Grouping `json:"grouping,omitempty"`
	// Skip accompanies a resume. Resumed is then that of the derivation, and identifies its pause.
	Skip    *Skip `json:"skip,omitempty"`
	Resumed int64 `json:"resumed,omitempty"`
}

// SettleDerivation says that no partition of the source is in the middle of a version before this one any more, but for
// those that are to be kept.
type SettleDerivation struct {
	ID      uint64   `json:"id"`
	Version uint64   `json:"version"`
	Keep    []uint64 `json:"keep,omitempty"` // versions
}

// DeleteDerivation removes a derivation.
type DeleteDerivation struct {
	Name     string  `json:"name"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
}

// AllocateProducerIDs takes a block of producer ids, which are never allocated again.
type AllocateProducerIDs struct {
	Count int32 `json:"count"` // 1 to MaxProducerIDBlock
	// From is where the cluster's ids begin if this is the first block that says so; 0 leaves them where they are.
	From int64 `json:"from,omitempty"`
	// Owner gets the block from a range that is reserved for it; see Access.ProducerOwner.
	Owner string `json:"owner,omitempty"`
}

// SetClusterInfo gives a new cluster its id. It never changes after that.
type SetClusterInfo struct {
	ClusterID string `json:"cluster_id"`
}

// RegisterBroker takes a broker into the cluster, or updates what is known of it. Another data directory cannot take the
// place of a broker that is registered, except by Replaces.
type RegisterBroker struct {
	ID          string `json:"id"`
	Incarnation string `json:"incarnation"`
	Peer        string `json:"peer"`
	HTTP        string `json:"http"`
	Rack        string `json:"rack,omitempty"`
	Knows       int    `json:"knows"`
	// Returns says that the broker was in the cluster before. If it is not there any more, it was removed, and is refused.
	Returns bool `json:"returns,omitempty"`
	// Replaces is the incarnation whose id and replicas pass to this one, which has an empty data directory.
	Replaces string `json:"replaces,omitempty"`
}

// DrainBroker says whether a broker is to give up its replicas. While it is, it gets no new ones.
type DrainBroker struct {
	ID       string `json:"id"`
	Draining bool   `json:"draining"`
}

// RemoveBroker takes a broker out of the cluster. It is refused while the broker has replicas, or is the last one.
type RemoveBroker struct {
	ID string `json:"id"`
}

// MoveReplicas says where the replicas of a partition are to be, the preferred leader first. It may be changed until
// CompleteMove: to return, name the brokers that had them.
type MoveReplicas struct {
	Topic     TopicID  `json:"topic"`
	Partition int32    `json:"partition"`
	Target    []string `json:"target"`
}

// CompleteMove says that the members of the partition's group are those of Target and have all of its log, so that the
// other brokers may delete their replicas. Target and Moved are the assignment's for which that was found; it is refused
// when they are others meanwhile.
type CompleteMove struct {
	Topic     TopicID  `json:"topic"`
	Partition int32    `json:"partition"`
	Target    []string `json:"target"`
	Moved     int32    `json:"moved,omitempty"`
}

// Kind is the name of a command's type in the log.
func Kind(c Command) string {
	name, _ := c.kind()
	return name
}

func (AddModule) kind() (string, int)    { return "add_module", 1 }
func (DeleteModule) kind() (string, int) { return "delete_module", 1 }
func (c SetPipeline) kind() (string, int) {
	return "set_pipeline", max(since(2, c.Retire), since(3, limitFuel(c.Stages)), since(4, c.Candidate != nil),
		since(5, grant(c.Stages) || c.Candidate != nil && grant(c.Candidate.Stages)),
		since(6, secured(c.Stages) || c.Candidate != nil && secured(c.Candidate.Stages)),
		since(7, decodes(c.Stages) || c.Candidate != nil && decodes(c.Candidate.Stages)), since(8, c.AllWrites != nil),
		since(9, needsTableVersion(c.Stages) || c.Candidate != nil && needsTableVersion(c.Candidate.Stages)),
		since(10, prunes(c.Stages) || c.Candidate != nil && prunes(c.Candidate.Stages)), since(11, c.Standby),
		since(12, len(c.NewTopics) > 0))
}
func (c DeletePipeline) kind() (string, int) { return "delete_pipeline", since(2, c.Retire) }
func (c PutView) kind() (string, int) {
	return "put_view", max(since(2, c.Expected != nil), since(3, limitFuel(c.Stages)), since(4, grant(c.Stages)),
		since(5, secured(c.Stages)), since(6, decodes(c.Stages)), since(7, c.ReusesName), since(8, needsTableVersion(c.Stages)),
		since(9, prunes(c.Stages)), since(10, c.HiddenRows != ""),
		since(10, slices.ContainsFunc(c.Stages, func(s Stage) bool { return s.OnError == abi.OnErrorPause })))
}
func (c DeleteView) kind() (string, int) { return "delete_view", since(2, c.Expected != nil) }
func (c DeleteDerivation) kind() (string, int) {
	return "delete_derivation", since(2, c.Expected != nil)
}
func (c SettleDerivation) kind() (string, int) {
	return "settle_derivation", since(2, len(c.Keep) > 0)
}
func (SetClusterInfo) kind() (string, int) { return "set_cluster_info", 1 }
func (c RegisterBroker) kind() (string, int) {
	return "register_broker", max(since(2, c.Returns), since(3, c.Replaces != ""))
}
func (DrainBroker) kind() (string, int)  { return "drain_broker", 1 }
func (RemoveBroker) kind() (string, int) { return "remove_broker", 1 }
func (MoveReplicas) kind() (string, int) { return "move_replicas", 1 }
func (CompleteMove) kind() (string, int) { return "complete_move", 1 }
func (c AllocateProducerIDs) kind() (string, int) {
	return "allocate_producer_ids", max(since(2, c.From != 0), since(3, c.Owner != ""))
}

func (c PutDerivation) kind() (string, int) {
	return "put_derivation", max(since(2, c.Expected != nil), since(3, c.Retire), since(4, limitFuel(c.Stages)), since(5, c.Begin != ""),
		since(6, grant(c.Stages)), since(7, secured(c.Stages)), since(8, decodes(c.Stages)),
		since(9, c.IdleTimeoutMS != 0 || c.DefaultIdleTimeoutMS != 0 || len(c.Stateful) > 0 || pausesOrIdentifies(c.Stages)),
		since(10, needsTableVersion(c.Stages)),
		since(11, c.Grouping != nil || prunes(c.Stages) || slices.ContainsFunc(c.Stages, func(s Stage) bool { return s.KeepsKeys })),
		since(12, len(c.Inputs) > 0), since(13, len(c.Restart) > 0), since(14, c.hasTimeDefaults() || c.Reading != ""),
		since(14, len(c.NewTopics) > 0 || keepsLateRecords(c.Stages) || c.Grouping.hasKeyValues()))
}
func (c AlterDerivation) kind() (string, int) {
	return "alter_derivation", max(since(2, c.Grouping != nil || c.Skip != nil), since(3, c.Skip != nil && c.Skip.Topic != ""),
		since(4, c.Grouping.hasKeyValues() || c.Skip != nil && c.Skip.Replaced))
}

// pausesOrIdentifies reports whether a stage has on_error=pause or an id.
func pausesOrIdentifies(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.OnError == abi.OnErrorPause || s.ID != "" })
}

// limitFuel reports whether stages say how much fuel they may use.
func limitFuel(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Limits.FuelPerRecord != 0 || s.Limits.FuelPerBatch != 0 })
}

// grant reports whether stages list their capabilities.
func grant(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.Capabilities != nil })
}

// since is the version of a command that says something which it could not say before that version.
func since(version int, says bool) int {
	if says {
		return version
	}
	return 1
}

// Entry is a command in the log, with the time at which it was proposed. Apply knows no other time.
type Entry struct {
	At      time.Time
	Command Command
}

// envelope is an Entry's encoding: a JSON object, its members in this order.
type envelope struct {
	Type    string          `json:"type"`
	Version int             `json:"v"`
	At      time.Time       `json:"at"`
	Data    json.RawMessage `json:"data"`
}

// EncodeEntry is the entry's bytes in the log. The caller owns them. Commands are JSON: they are few, so readability
// matters more than size.
func EncodeEntry(e Entry) ([]byte, error) {
	if e.Command == nil {
		return nil, errcode.New(errcode.InvalidRequest, "encode metadata command: there is none")
	}
	kind, version := e.Command.kind()
	data, err := marshal(e.Command)
	if err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "encode metadata command %s: %w", kind, err)
	}
	out, err := marshal(envelope{kind, version, e.At.UTC().Truncate(time.Millisecond), data})
	if err != nil {
		return nil, errcode.New(errcode.InvalidRequest, "encode metadata command %s: %w", kind, err)
	}
	if len(out) > MaxCommandBytes {
		return nil, errcode.New(errcode.RecordListTooLarge, "metadata command %s takes %d bytes, the limit is %d: make its configuration smaller",
			kind, len(out), MaxCommandBytes)
	}
	return out, nil
}

// DecodeEntry reads what EncodeEntry wrote. A type or version that this broker does not know is
// UNSUPPORTED_VERSION; bytes that are no command are INVALID_REQUEST.
func DecodeEntry(data []byte) (Entry, error) {
	if len(data) > MaxCommandBytes {
		return Entry{}, errcode.New(errcode.RecordListTooLarge, "metadata command takes %d bytes, the limit is %d", len(data), MaxCommandBytes)
	}
	var env envelope
	if err := strict(data, &env); err != nil {
		return Entry{}, errcode.New(errcode.InvalidRequest, "decode metadata command: %w", err)
	}
	decode, known := decoders[env.Type]
	if !known {
		return Entry{}, errcode.New(errcode.UnsupportedVersion, "metadata command %q is not known to this version of the broker", clip(env.Type))
	}
	if env.Version < 1 || env.Version > newest(env.Type) {
		return Entry{}, errcode.New(errcode.UnsupportedVersion, "version %d of metadata command %s is not known to this version of the broker", env.Version, env.Type)
	}
	command, err := decode(env.Data)
	if err != nil {
		return Entry{}, errcode.New(errcode.InvalidRequest, "decode metadata command %s: %w", env.Type, err)
	}
	if _, version := command.kind(); version != env.Version {
		return Entry{}, errcode.New(errcode.UnsupportedVersion, "metadata command %s declares version %d, but has version %d", env.Type, env.Version, version)
	}
	if agree, ok := command.(AgreeVersion); ok {
		if err := agree.check(); err != nil {
			return Entry{}, err
		}
	}
	return Entry{env.At, command}, nil
}

// strict decodes exactly one JSON value into to. It refuses unknown members: a replica that ignored one
// would compute another state than a replica that knows it.
func strict(data []byte, to any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(to); err != nil {
		return err
	}
	if _, err := dec.Token(); err != io.EOF {
		return fmt.Errorf("unexpected data at byte %d", dec.InputOffset())
	}
	return nil
}

// marshal is compact JSON without HTML's escapes.
func marshal(v any) ([]byte, error) {
	var buf bytes.Buffer
	if err := rawjson.Write(&buf, v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte{'\n'}), nil
}
