// Package remedy marks an error with the operation that resolves it, without naming a protocol. Each listener
// translates the mark into advice for its own clients.
package remedy

import (
	"errors"
	"maps"

	"github.com/wasmill/wasmill/core/errcode"
)

// Remedy names an operation. Its value travels between brokers, so it must not change.
type Remedy string

// The operations that an error can recommend.
const (
	CreateTopic        Remedy = "create_topic"
	CreateQueue        Remedy = "create_queue"
	SetPipeline        Remedy = "set_pipeline"
	UploadModule       Remedy = "upload_module"
	ListModuleVersions Remedy = "list_module_versions"
	ListViews          Remedy = "list_views"
	ListDerivations    Remedy = "list_derivations"
	AlterDerivation    Remedy = "alter_derivation"
	AllocateProducerID Remedy = "allocate_producer_id"
	InitTransactions   Remedy = "init_transactions"
	SeparateBatches    Remedy = "separate_batches"
	NamePartition      Remedy = "name_partition"
)

// field is the key of the remedy in errcode.Error.Fields, which survive forwarding.
const field = "remedy"

// New is errcode.New for an error that r resolves.
func (r Remedy) New(code errcode.Code, format string, args ...any) *errcode.Error {
	return errcode.New(code, format, args...).With(field, string(r))
}

// Cut returns a copy of e without the mark, and the remedy of e or of its cause. Without a remedy it returns e and "".
func Cut(e *errcode.Error) (*errcode.Error, Remedy) {
	for at, ok := e, true; ok && at != nil; at, ok = errors.AsType[*errcode.Error](at.Cause) {
		if name, _ := at.Fields[field].(string); name != "" {
			plain := *e
			plain.Fields = maps.Clone(e.Fields)
			delete(plain.Fields, field)
			return &plain, Remedy(name)
		}
	}
	return e, ""
}
