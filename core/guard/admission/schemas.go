package admission

// Schemas bounds the memory for schemas and their application to records. It is in addition to the total.
type Schemas struct {
	// Decoded bounds the JSON that stages hold while their modules run. It follows Guests.Inbound in the order of budgets.
	Decoded *Budget
	// Small and Large bound compilations, comparisons, validations and conversions. They are separate so that ordinary
	// records do not wait behind large ones. A holder waits for no other budget.
	Small, Large *Budget
	// Oversized is held entirely by an operation that exceeds Large, before it takes all of Large. See TurnsBelow.
	Oversized *Budget
	// MaxBytes is the most that one operation may use.
	MaxBytes int64
	// CacheBytes bounds the compiled schemas that are cached, and separately those that are evicted but still in use.
	CacheBytes int64
}

func newSchemas(p Plan) Schemas {
	budget := func(name, full string) *Budget {
		return newBudget(rule{
			name: name, limit: p.Size(name), total: p.Size(SchemasOversized), wait: patient, retry: retryOthers,
			full: full, advice: "slow down and try again",
		})
	}
	const work = "schema checks and conversions"
	return Schemas{
		Decoded: budget(Decoded, "decoded records that wait for modules"),
		Small:   budget(SchemasSmall, work), Large: budget(SchemasLarge, work),
		Oversized: budget(SchemasOversized, "very large schema operations and compilations of modules"),
		MaxBytes:  p.Size(SchemasOversized), CacheBytes: p.Size(SchemaCache) / 2,
	}
}

// Usage is the state of Decoded, Small and Large.
func (s *Schemas) Usage() []Usage { return usageOf(s.Decoded, s.Small, s.Large) }
