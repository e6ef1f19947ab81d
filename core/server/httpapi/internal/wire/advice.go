package wire

import (
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
)

const copyAdvice = ", or write copies of fetched batches with ?producer=none"

// advice tells an HTTP client how to apply each remedy.
var advice = map[remedy.Remedy]string{
	remedy.CreateTopic:        "create a topic first with POST /v1/topics",
	remedy.CreateQueue:        "create it first with PUT /v1/queues/{queue}",
	remedy.SetPipeline:        "set one with PUT /v1/topics/{topic}/pipeline",
	remedy.UploadModule:       "upload it first with PUT /v1/modules/{module}",
	remedy.ListModuleVersions: "GET /v1/modules/{module}/versions lists them",
	remedy.ListViews:          "GET /v1/views lists them",
	remedy.ListDerivations:    "GET /v1/derivations lists them",
	remedy.AlterDerivation:    "change its start with PATCH /v1/derivations/{derivation}, or delete and recreate it",
	remedy.AllocateProducerID: "get one with POST /v1/producers" + copyAdvice,
	remedy.InitTransactions:   "get one with POST /v1/transactions/{id}/init" + copyAdvice,
	remedy.SeparateBatches:    "send it in a separate request" + copyAdvice,
	remedy.NamePartition:      "add ?partition=",
}

// WithAdvice returns the error as a client sees it: its remedy, if any, becomes part of the detail.
func WithAdvice(e *errcode.Error) *errcode.Error {
	e, r := remedy.Cut(e)
	if text := advice[r]; text != "" {
		e.Detail += "; " + text
	}
	return e
}
