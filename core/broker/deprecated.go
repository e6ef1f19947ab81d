package broker

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/datadir"
)

// Types that moved to package api.
//
// Deprecated: Use the types in package api.
type (
	BrokerInfo         = api.Broker
	ClusterInfo        = api.Cluster
	DerivationInfo     = api.Derivation
	DerivationProgress = api.DerivationProgress
	PartitionInfo      = api.PartitionState
	TopicChange        = api.TopicChange
	TopicInfo          = api.Topic
	TopicSpec          = api.TopicSpec
)

// ProducedRecord is the former name of InputRecord.
//
// Deprecated: Use InputRecord.
type ProducedRecord = InputRecord

// Errors that moved to package datadir.
//
// Deprecated: Use the errors in package datadir.
var (
	ErrDataDirInUse    = datadir.ErrInUse
	ErrDataDirNewer    = datadir.ErrNewer
	ErrDataDirUnusable = datadir.ErrUnusable
)
