package api

// RollbackTarget is the response to GET /v1/topics/{topic}/pipeline/rollback: what a rollback would activate.
type RollbackTarget struct {
	// The pipeline version for which this holds; 0 if the pipeline was deleted.
	CurrentVersion uint64 `json:"current_version"`
	// The version that had the stages. It equals current_version if only a candidate is removed.
	Version uint64  `json:"version" schema:"min=1"`
	Stages  []Stage `json:"stages" schema:"nullable"` // Empty if the rollback leaves the topic without a pipeline.
	// The deleted modules of the stages, as name@version. A rollback fails if there are any.
	MissingModules []string `json:"missing_modules,omitempty"`
}
