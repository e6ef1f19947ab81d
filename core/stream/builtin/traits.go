package builtin

import (
	"crypto/sha256"
	"encoding/json"
	"runtime"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/schema"
)

// Role is a set of the kinds of work that a stage does.
type Role uint32

// The roles.
const (
	Unknown      Role = 1 << iota // the module is not built in, so its other traits are assumptions
	Passes                        // changes nothing
	Filters                       // can hide whole records
	OnlyFilters                   // changes no record that it passes
	Redacts                       // hides its Masks, and rejects a record in which it cannot
	Searches                      // hides what it Detects, by default in all fields
	Conceals                      // can hide any field
	Reshapes                      // decides which fields the later stages find
	AddsFields                    // can write fields that the schema of its input lacks
	Casts                         // replaces a value only by the same one in another type
	Converts                      // writes values in another format
	Splits                        // makes several records of one
	SetsKeys                      // gives each record a new key
	LooksUp                       // reads one row for each record
	MayRoute                      // can write to other topics
	OnlyRoutes                    // has no other purpose
	Deduplicates                  // its state only decides which records pass
	Aggregates                    // emits JSON results for groups, and counts late records
	Joins                         // pairs the records of two inputs, which it gets in the setting "inputs"

	// EmitsState are the roles whose outputs come from state, and have their group as the key.
	EmitsState = Aggregates | Joins
	// KeepsState are the roles of which a stateful plugin has one.
	KeepsState = Deduplicates | EmitsState
)

// Is reports whether r has any of some roles.
func (r Role) Is(roles Role) bool { return r&roles != 0 }

// Values of Traits.Tombstones. It is empty for the plugin's default.
const TombstonesDrop, TombstonesKeep, TombstonesRekey, TombstonesEvaluate = "drop", "keep", "rekey", "evaluate"

// Traits describe what a module does with a configuration. They are shared, and must not be changed.
type Traits struct {
	Plugin string // empty for a module that is not built in
	Role

	// Paths are the fields of the value that the stage reads or hides, and RowPaths those of a table's row. Fields are the paths
	// that the configuration spells out, and that the input should therefore have.
	Paths, RowPaths, Fields []schema.Path
	Value, Row              schema.Mapping // where the parts of the value and of a row are in the output
	Copies                  []Copy         // what the stage computes from its input, besides the moves of Value
	Envelopes               [][]string     // the places in the input from which the stage takes a row
	// Output returns the tree of the values that the stage makes of its input and of the rows of its table.
	Output         func(in, rows *schema.FieldTree) *schema.FieldTree
	IgnoresValues  bool // it gets values only to recognize tombstones
	UsesWholeValue bool // it stores the whole value, or looks it up
	KeepsInvalid   bool // a value that it cannot read passes unchanged
	Undescribed    bool // Value and Copies do not account for one of its settings, which could hide a copy
	UnwrapsChanges bool // it takes the rows out of the change events of a database
	Drops          bool // one of its settings is "drop", so it can omit a record without an error
	ExpectsRows    bool // it keeps the records that have a row; for a deny list, no row is the usual result
	TextRows       bool // it copies a row as one string

	ReadsKey     bool          // it may use the value of the key, so it needs keys with a schema as JSON
	SearchesKeys bool          // it searches keys that are text or can be decoded, and passes any others
	ChangesKeys  bool          // an output may have another key than its record
	HashesKeys   bool          // it replaces keys that have personal data with a hash
	KeyPaths     []schema.Path // the fields that a new key is made from
	KeyFromRow   bool          // a new key depends on more than the old one, so the key of a tombstone can be unknown
	Tombstones   string

	Masks         []Mask
	Detects       []string // what a stage that Redacts hides in its Masks; "" stands for everything
	SecretSetting string   // the setting that takes a secret
	Destinations  []string // the topics to which the configuration routes

	GroupBy        string // "key", "value" or a field; empty if the state needs all records in one partition
	RanksGroups    bool   // it compares its groups, which must then share a partition
	Windows        bool   // its totals end
	KeepsWindows   bool   // it emits each window as a row, and corrects that for late records
	MayKeep        bool   // the configuration leaves that open
	UsesArrival    bool   // see pipeline.StageSpec
	TimeZone       string // the zone whose rules it needs
	FinalResults   bool   // it emits nothing before a window closes
	Sequential     bool   // its results depend on neighboring records or on the end of a window, so it cannot read rows
	Indivisible    bool   // other records decide which result a record is in, so one version cannot continue the results of another
	SetsRows       bool   // its configuration has the setting by which the broker says that it gets rows
	SmallResults   bool   // a result holds no part of a record but its numbers
	SetsTimestamps bool   // the timestamps of the outputs are unrelated to those of the input
	Span           int64  // the length of a join's interval, in ms
	TimeRule       string // the settings that decide the timestamps of the outputs, or the windows or intervals of a timestamp
	Grace          string // as configured
	// For a stage that Waits, SuggestedGrace is the value for the setting "grace" if that is absent. LateUnset says that the
	// configuration leaves open what becomes of a late record.
	SuggestedGrace string
	LateUnset      bool
	PauseCode      uint16 // see pipeline.StageSpec
	// StateConfig is the configuration of a stage with EmitsState, without the settings that only decide which further records
	// it accepts. A paused derivation can need a change of those.
	StateConfig []byte

	lacksSecret bool // see NeedsSecret

	needs, rowNeeds []string // see Needs and RowNeeds; nil if they are unknown
	passesMembers   bool     // its output has the other members of its input

	members   []string // see Members
	selection []string // the entries of the settings that list fields; see within
	rest      string   // the other settings; empty if the plugin has no selection
}

// Copy says that some parts of a record can determine a part of the output. Outside the value are the key, the headers, the
// timestamp and the partition. A path without keys stands for the whole value.
type Copy struct {
	From                   [][]string
	To                     []string
	FromOutside, ToOutside bool
}

// Mask is a field that a stage hides.
type Mask struct {
	schema.Path
	Removes, Hashes bool
	Erases          bool // nothing remains of it; a hash and the last characters still identify a person
}

// Waits reports whether records wait in the stage until stream time has passed them.
func (t *Traits) Waits() bool { return t.Windows && !t.KeepsWindows || t.Is(Joins) }

// within reports whether two stages differ only in that other lists further fields.
func (t *Traits) within(other *Traits) bool {
	return t.rest != "" && t.Plugin == other.Plugin && t.rest == other.rest &&
		!slices.ContainsFunc(t.selection, func(entry string) bool { return !slices.Contains(other.selection, entry) })
}

// SelectsWithin reports whether two stages differ only in that other passes on further fields.
func (t *Traits) SelectsWithin(other *Traits) bool {
	return !t.Is(Redacts) && len(t.selection) > 0 && t.within(other)
}

// Relaxes reports whether two stages differ only in that t hides less of its input.
func (t *Traits) Relaxes(old *Traits) bool {
	return t.Is(Redacts) && t.within(old) || t.Is(Conceals) && old.SelectsWithin(t)
}

type stageKey struct {
	plugin string
	config [sha256.Size]byte
}

// described has the Traits of each stageKey. An entry lasts as long as the configuration for which it was computed.
var described sync.Map

// Describe returns the traits of a built-in plugin, or what is assumed about any other module if plugin is "".
func Describe(plugin string, config []byte) *Traits {
	key := stageKey{plugin, sha256.Sum256(config)}
	t, known := described.Load(key)
	if !known {
		if t, known = described.LoadOrStore(key, describe(plugin, config)); !known && len(config) > 0 {
			runtime.AddCleanup(&config[0], func(key stageKey) { described.Delete(key) }, key)
		}
	}
	return t.(*Traits)
}

// dropSettings are the settings whose value "drop" omits records that have a value.
var dropSettings = []string{"on_invalid", "on_missing", "on_found", "on_binary", "missing", "found"}

func describe(plugin string, config []byte) *Traits {
	var s settings
	_ = json.Unmarshal(config, &s) // the plugin refuses a wrong configuration
	t := &Traits{Plugin: plugin, GroupBy: "key", Tombstones: s.text("tombstones"), KeepsInvalid: s["on_invalid"] == "keep"}
	t.Drops = slices.ContainsFunc(dropSettings, func(name string) bool { return s[name] == "drop" })
	t.Value.Moves = []schema.Move{schema.Stay}
	t.Output = func(in, _ *schema.FieldTree) *schema.FieldTree { return in.Moved(t.Value) }
	if at := slices.IndexFunc(registered, func(p Plugin) bool { return p.Name == plugin }); at >= 0 {
		registered[at].describe(t, s)
	} else {
		t.Role, t.ChangesKeys, t.Value.Guessed, t.Row.Guessed = Unknown|Conceals|MayRoute, true, true, true
	}
	return t
}
