package api

// RollbackTarget is the response to GET /v1/topics/{topic}/pipeline/rollback: what a rollback would activate.
type RollbackTarget struct {
	// CurrentVersion is the pipeline version for which this holds, or 0 if the pipeline was deleted.
	CurrentVersion uint64 `json:"current_version"`
	// Version is the pipeline version that had the stages. It equals CurrentVersion if only a candidate is removed.
	Version uint64 `json:"version"`
	// Stages is empty if the rollback leaves the topic without a pipeline.
	Stages []Stage `json:"stages"`
	// MissingModules are the deleted modules of the stages, as name@version. A rollback fails if there are any.
	MissingModules []string `json:"missing_modules,omitempty"`
}
