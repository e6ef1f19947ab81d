package admission

// minSchemaTotal is the least total that Schemas are derived from, so that ordinary schemas fit under any setting.
const minSchemaTotal = 32 << 20

// Schemas bounds the memory for schemas and their application to records. It is in addition to the total.
type Schemas struct {
	// Decoded bounds the JSON that stages hold while their modules run. It follows Guests.Inbound in the order of budgets.
	Decoded *Budget
	// Small and Large bound compilations, comparisons, validations and conversions. They are separate so that ordinary
	// records do not wait behind large ones. A holder waits for no other budget.
	Small, Large *Budget
	// MaxBytes is the most that one operation may use. If that exceeds Large, the operation holds all of Large.
	MaxBytes int64
	// CacheBytes bounds the compiled schemas that are cached.
	CacheBytes int64
}

func newSchemas(total int64) Schemas {
	total = max(total, minSchemaTotal)
	small := rule{
		name: "schemas_small", limit: total / 16, total: total, wait: patient, retry: retryOthers,
		full: "schema checks and conversions", advice: "slow down and try again",
	}
	large := small
	large.name, large.limit = "schemas_large", total/4
	decoded := large
	decoded.name, decoded.full = "decoded", "decoded records that wait for modules"
	return Schemas{
		Decoded: newBudget(decoded), Small: newBudget(small), Large: newBudget(large), MaxBytes: total, CacheBytes: total / 4,
	}
}

// Usage is the state of the budgets for schemas.
func (s *Schemas) Usage() []Usage { return usageOf(s.Decoded, s.Small, s.Large) }
