package admission

import "slices"

const mib = 1 << 20

// Names of the consumers of memory. They are also the values of the label "budget" in metrics.
const (
	Runtime          = "runtime"
	Requests         = "requests"
	Compiler         = "compiler"
	WasmMemory       = "wasm_memory"
	WasmCode         = "wasm_code"
	TableCache       = "table_cache"
	TableIndex       = "table_index"
	TierUploads      = "tier_uploads"
	SchemasOversized = "schemas_oversized"
	State            = "state"
	Tables           = "tables"
	Coordinators     = "coordinators"
	Compaction       = "compaction"
	TierCache        = "tier_cache"
	Decoded          = "decoded"
	SchemasSmall     = "schemas_small"
	SchemasLarge     = "schemas_large"
	SchemaCache      = "schema_cache"
	Sinks            = "sinks"
	SinkReplies      = "sink_replies"
	ViewCache        = "view_cache"
	Inbound          = "inbound"
)

// Fraction is a part of an amount. The zero value is nothing.
type Fraction struct{ Numerator, Denominator int64 }

func (f Fraction) of(bytes int64) int64 {
	if f.Denominator == 0 {
		return 0
	}
	return bytes / f.Denominator * f.Numerator
}

// Consumer is one use of a broker's memory.
type Consumer struct {
	Name string
	Use  string // for the manual
	Flag string // that sets its size; "" for none

	// Default is its size without a memory limit. A consumer that Follows another has Ratio of the other's size instead.
	Default int64
	Follows string
	Ratio   Fraction
	// Grows is the part of the machine's memory that replaces a smaller Default.
	Grows Fraction

	// A memory limit lowers the size to Share of the limit. The consumers with a Weight divide what the others leave.
	Share  Fraction
	Weight int64
	// Min is the least that a limit leaves, and Step the unit to which it rounds down.
	Min, Step int64

	OffHeap bool // Go's garbage collector does not see it
	Tiered  bool // it exists only with a tier store
}

// Consumers returns every use of memory that has a budget. A consumer precedes those that follow it.
func Consumers() []Consumer { return slices.Clone(consumers) }

// The consumers with a Share decide how large a request, module or schema may be. Lowering a share therefore refuses
// input that was accepted before, whereas lowering a weight costs speed or capacity.
var consumers = []Consumer{
	{Name: Runtime, Use: "The program itself", Share: Fraction{1, 32}, OffHeap: true},
	{
		Name: Requests, Use: "[Requests and responses](http-api.md#limits-and-back-pressure), webhooks and links",
		Flag: "max-in-flight-bytes", Default: DefaultTotal, Share: Fraction{1, 4},
	},
	{
		Name: Compiler, Use: "Processes that compile modules",
		Flag: "compile-memory-bytes", Default: 6 << 30, Share: Fraction{1, 4}, Step: mib, OffHeap: true,
	},
	{
		Name: WasmMemory, Use: "Module instances",
		Flag: "wasm-memory-bytes", Default: 1 << 30, Share: Fraction{5, 32}, Step: mib, OffHeap: true,
	},
	{
		Name: WasmCode, Use: "Compiled code of modules",
		Flag: "wasm-code-bytes", Default: 1 << 30, Share: Fraction{1, 16}, Min: 16 * mib, Step: mib, OffHeap: true,
	},
	{
		Name: TableCache, Use: "Cached rows of [lookup tables](tables.md#storage-and-memory)",
		Flag: "table-cache-bytes", Default: 128 * mib, Share: Fraction{1, 32}, Step: minTableCache, OffHeap: true,
	},
	{Name: TableIndex, Use: "Index of that cache", Follows: TableCache, Ratio: Fraction{1, 2}},
	{Name: TierUploads, Use: "Uploads to the [tier store](tiering.md)", Default: 80 * mib, Tiered: true},
	{Name: SchemasOversized, Use: "One [schema operation](#memory-for-schemas) that exceeds `schemas_large`", Follows: Requests, Ratio: Fraction{1, 1}},
	{
		Name: State, Use: "Cached [state](state.md) of derivations",
		Flag: "state-memory-bytes", Default: 256 * mib, Grows: Fraction{1, 8}, Weight: 6, Min: 8 * mib, Step: mib,
	},
	{Name: Tables, Use: "Local copies of lookup tables", Follows: State, Ratio: Fraction{1, 2}, Weight: 3, Min: 4 * mib},
	{
		Name: Coordinators, Use: "Groups, queues and transactions",
		Flag: "coordinator-memory-bytes", Default: 128 * mib, Weight: 6, Min: mib, Step: mib,
	},
	{Name: Compaction, Use: "Key map of compaction", Flag: "compact-memory-bytes", Default: 128 * mib, Weight: 1, Min: mib, Step: mib},
	{
		Name: TierCache, Use: "Cached records of the tier store",
		Flag: "tier-cache", Default: 128 * mib, Weight: 4, Min: 4 * mib, Step: mib, Tiered: true,
	},
	{Name: Decoded, Use: "JSON that `decode` stages hold", Follows: Requests, Ratio: Fraction{1, 4}, Weight: 2},
	{Name: SchemasSmall, Use: "Small schema operations", Follows: Requests, Ratio: Fraction{1, 16}, Weight: 1},
	{Name: SchemasLarge, Use: "Large schema operations", Follows: Requests, Ratio: Fraction{1, 4}, Weight: 2},
	{Name: SchemaCache, Use: "Compiled schemas", Follows: Requests, Ratio: Fraction{1, 2}, Weight: 4},
	{Name: Sinks, Use: "Records and files that [sinks](sinks.md#memory) hold", Follows: Requests, Ratio: Fraction{1, 8}, Weight: 4},
	{Name: SinkReplies, Use: "Replies that sinks receive", Follows: Requests, Ratio: Fraction{1, 16}, Weight: 2},
	{Name: ViewCache, Use: "[Shared results of views](concepts.md#view)", Follows: Requests, Ratio: Fraction{1, 16}, Weight: 1},
	{Name: Inbound, Use: "Records that one pipeline passes to another", Follows: Requests, Ratio: Fraction{1, 16}, Weight: 1},
}

// minTableCache is the smallest cache of table rows. A smaller size means no cache.
const minTableCache = 32 * mib

// minSchemaTotal is the least size of Requests that the budgets for schemas follow, so that ordinary schemas fit under
// any setting.
const minSchemaTotal = 32 * mib

// unlimited returns the consumer's size without a memory limit, given the sizes of the consumers before it.
func (c Consumer) unlimited(sizes map[string]int64) int64 {
	followed := sizes[c.Follows]
	switch c.Name {
	case Decoded, SchemasSmall, SchemasLarge, SchemasOversized, SchemaCache:
		followed = max(followed, minSchemaTotal)
	case TableIndex:
		followed -= followed % minTableCache
	}
	return c.Default + c.Ratio.of(followed)
}

func (c Consumer) roundDown(bytes int64) int64 { return bytes - bytes%max(c.Step, 1<<10) }
