package wire

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
)

// firstOwnCode is where the codes begin that Kafka does not have.
const firstOwnCode errcode.Code = 1000

// Codes overrides the default translation of errors for one API. It may be nil.
type Codes map[errcode.Code]*kerr.Error

var defaultCodes = Codes{
	errcode.DiskFull:                  kerr.KafkaStorageError,
	errcode.TooManyOpenFiles:          kerr.KafkaStorageError,
	errcode.TierUnavailable:           kerr.KafkaStorageError,
	errcode.TopicRestoring:            kerr.KafkaStorageError,
	errcode.Overloaded:                kerr.RequestTimedOut,
	errcode.ShuttingDown:              kerr.NotLeaderForPartition,
	errcode.UnknownView:               kerr.UnknownTopicOrPartition,
	errcode.ViewReadOnly:              kerr.InvalidTopicException,
	errcode.TopicReadOnly:             kerr.InvalidTopicException,
	errcode.AlreadyExists:             kerr.TopicAlreadyExists,
	errcode.DecompressionTooLarge:     kerr.MessageTooLarge,
	errcode.OverlappingSequence:       kerr.OutOfOrderSequenceNumber,
	errcode.TopicInUse:                kerr.PolicyViolation,
	errcode.AuthorizationFailed:       kerr.ClusterAuthorizationFailed,
	errcode.AuthenticationDisabled:    kerr.SecurityDisabled,
	errcode.AuthenticationUnavailable: kerr.RequestTimedOut,
}

// CoordinatorCodes are the overrides for requests to a group or transaction coordinator.
var CoordinatorCodes = Codes{
	errcode.NotLeaderOrFollower:       kerr.NotCoordinator,
	errcode.FencedLeaderEpoch:         kerr.NotCoordinator,
	errcode.ShuttingDown:              kerr.NotCoordinator,
	errcode.StorageFailed:             kerr.NotCoordinator,
	errcode.RequestTimedOut:           kerr.CoordinatorNotAvailable,
	errcode.Overloaded:                kerr.CoordinatorNotAvailable,
	errcode.DiskFull:                  kerr.CoordinatorNotAvailable,
	errcode.TooManyOpenFiles:          kerr.CoordinatorNotAvailable,
	errcode.TierUnavailable:           kerr.CoordinatorNotAvailable,
	errcode.TopicRestoring:            kerr.CoordinatorNotAvailable,
	errcode.AuthenticationUnavailable: kerr.CoordinatorNotAvailable,
	errcode.AuthenticationFailed:      kerr.CoordinatorNotAvailable, // expired during the request; the retry reconnects
}

// Of returns Kafka's code for an error, or 0 for nil. A *kerr.Error in the chain takes precedence.
func (c Codes) Of(err error) int16 {
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Code
	}
	e := errcode.From(err)
	switch {
	case e == nil:
		return 0
	case c[e.Code] != nil:
		return c[e.Code].Code
	case defaultCodes[e.Code] != nil:
		return defaultCodes[e.Code].Code
	case e.Code == errcode.CorruptMessage && e.Retriable():
		return c.Of(&errcode.Error{Code: errcode.StorageFailed}) // stored data, not the request
	case e.Code < firstOwnCode:
		return int16(e.Code)
	case e.Retriable():
		return c.Of(&errcode.Error{Code: errcode.Overloaded})
	}
	return kerr.InvalidRequest.Code
}

// Code is the default translation of an error.
func Code(err error) int16 { return Codes(nil).Of(err) }

// maxMessage keeps a message within the 16-bit length of a Kafka string.
const maxMessage = 4096

// Message returns the error_message for an error, or nil for nil.
func Message(err error) *string {
	e := errcode.From(err)
	if e == nil {
		return nil
	}
	return new(Clip(e.Detail))
}

// Clip shortens a text for a response.
func Clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxMessage)], "") }
