package client

import "github.com/wasmill/wasmill/core/api"

// The shapes of the HTTP API under the client's own name; core/api describes them.
type (
	TopicSpec      = api.TopicSpec
	TopicChange    = api.TopicChange
	Topic          = api.Topic
	PartitionState = api.PartitionState
	// PartitionTier is the tiered storage of a partition.
	PartitionTier = api.PartitionTier

	JSONRecord        = api.Record
	ProduceResult     = api.ProduceResult
	ProducedPartition = api.ProducedPartition
	RejectedRecord    = api.RejectedRecord
	RoutedRecord      = api.RoutedRecord
	FetchFrom         = api.FetchFrom
	ProducerID        = api.ProducerID

	Module        = api.Module
	ModuleLogLine = api.ModuleLogLine
	DryRun        = api.DryRun
	DryRunResult  = api.DryRunResult
	DryRunVerdict = api.DryRunVerdict
	DryRunOutput  = api.DryRunOutput
	DryRunBench   = api.DryRunBench

	OnError            = api.OnError
	Stage              = api.Stage
	StageLimits        = api.StageLimits
	Pipeline           = api.Pipeline
	PipelineSpec       = api.PipelineSpec
	CandidateSpec      = api.CandidateSpec
	Candidate          = api.Candidate
	Comparison         = api.Comparison
	View               = api.View
	ViewSpec           = api.ViewSpec
	DerivationSpec     = api.DerivationSpec
	DerivationInput    = api.DerivationInput
	JoinCounts         = api.JoinCounts
	LookupCounts       = api.LookupCounts
	StageLookups       = api.StageLookups
	RecordSkip         = api.RecordSkip
	RecordPosition     = api.RecordPosition
	DerivationChange   = api.DerivationChange
	Rebuild            = api.Rebuild
	RebuildSpec        = api.RebuildSpec
	Derivation         = api.Derivation
	DerivationProgress = api.DerivationProgress
	StageFailures      = api.StageFailures
	StageStats         = api.StageStats
	Account            = api.Account
	RecordOutcome      = api.RecordOutcome

	GroupPosition  = api.GroupPosition
	GroupOffset    = api.GroupOffset
	Group          = api.Group
	GroupMember    = api.GroupMember
	GroupPartition = api.GroupPartition
	GroupReset     = api.GroupReset

	TransactionState     = api.TransactionState
	TransactionPartition = api.TransactionPartition

	PartitionReplicas = api.PartitionReplicas

	Cluster    = api.Cluster
	Broker     = api.Broker
	Move       = api.Move
	BrokerSpec = api.BrokerSpec
	Joined     = api.Joined

	// Error is a refusal or failure that the broker reported.
	Error = api.Error
)

// The policies of a stage.
const (
	OnErrorReject     = api.OnErrorReject
	OnErrorSkip       = api.OnErrorSkip
	OnErrorDrop       = api.OnErrorDrop
	OnErrorDeadLetter = api.OnErrorDeadLetter
	OnErrorPause      = api.OnErrorPause
)

// The values of ViewSpec.HiddenRows.
const (
	HiddenRowsTombstone = api.HiddenRowsTombstone
	HiddenRowsOmit      = api.HiddenRowsOmit
)

// The values of DerivationSpec.Reads.
const (
	ReadsEvents = api.ReadsEvents
	ReadsRows   = api.ReadsRows
)

// IdleTimeoutAuto is the default of DerivationSpec.IdleTimeoutMS.
const IdleTimeoutAuto = api.IdleTimeoutAuto

// IdleTimeoutOff disables the idle timeout in DerivationSpec.IdleTimeoutMS.
const IdleTimeoutOff = api.IdleTimeoutOff
