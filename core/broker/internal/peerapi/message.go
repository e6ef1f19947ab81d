package peerapi

import (
	"encoding/binary"
	"fmt"
)

// Service is the number of the service under which all of this is asked for.
const Service uint8 = 16

// Call says what a request is about.
type Call uint8

// The calls. A number never gets another meaning.
const (
	CallProduce             Call = 1 + iota // Produce, answered with Produced
	CallAppend                              // Append, answered with Appended
	CallPosition                            // Position, answered with PositionIs
	CallSync                                // Sync, answered with Done
	CallFetch                               // Fetch, answered with Fetched
	CallResolve                             // Resolve, answered with Offset
	CallDeleteRecords                       // DeleteRecords, answered with Offset
	CallCheckKey                            // CheckKey, answered with Done
	CallPlan                                // Plan, answered with PlanIs
	CallDescribe                            // Describe, answered with Described
	_                                       // sent only to brokers before format version 8
	CallDerivation                          // Derivation, answered with Derived
	CallMeasure                             // Measure, answered with Measured
	CallClaim                               // Claim, answered with PositionIs
	CallCoordinate                          // Coordinate, answered with Coordinated
	CallProduceIn                           // ProduceIn, answered with Produced
	CallFetchEpochs                         // Fetch, answered with FetchedEpochs
	CallValidate                            // Validate, answered with Validated
	CallOnBehalf                            // OnBehalf, answered with Charged
	CallAppendThrough                       // AppendThrough, answered with Appended
	CallReport                              // Report, answered with Reported
	CallDescribeTiers                       // Describe, answered with DescribedTiers
	CallMeasureTiers                        // Measure, answered with MeasuredTiers
	CallReportTimers                        // Report, answered with ReportedTimers
	CallReportClocks                        // Report, answered with ReportedClocks; agreed version 21
	CallDerivationInstances                 // Derivation, answered with DerivedInstances; agreed version 21
)

// version is that of all messages.
const version = 1

// Message is a request or an answer.
type Message interface{ code(c *coder) }

// Request is a message that asks for something.
type Request interface {
	Message
	// Names calls yield with the topics and views that it names.
	Names(yield func(name string) bool)
}

// Header begins every request.
type Header struct {
	Call Call
	// Metadata is the version of the metadata by which the request was made: who answers it must know that, or what is
	// newer.
	Metadata uint64
}

func (h *Header) code(c *coder) {
	integer(c, &h.Call)
	c.uint64(&h.Metadata)
}

// Encode is a request. Record batches that belong to it follow as another part of the payload.
func Encode(h Header, m Request) []byte {
	c := coder{b: make([]byte, 0, 128)}
	begin(&c)
	h.code(&c)
	m.code(&c)
	return c.b
}

// EncodeAnswer is an answer without batches.
func EncodeAnswer(m Message) []byte { return AppendAnswer(nil, m) }

// AppendAnswer appends an answer to the batches that belong to it, which are not copied if there is room behind them.
func AppendAnswer(batches []byte, m Message) []byte {
	c := coder{b: batches}
	begin(&c)
	m.code(&c)
	return binary.LittleEndian.AppendUint32(c.b, uint32(len(c.b)-len(batches)))
}

// DecodeHeader reads the beginning of a request; Decode takes the rest.
func DecodeHeader(payload []byte) (h Header, rest []byte, err error) {
	c := coder{b: payload, reading: true}
	begin(&c)
	h.code(&c)
	return h, c.b, wrap("request", c.err)
}

// Decode reads the message of a request whose header has been read. The batches behind it are part of payload.
func Decode(payload []byte, m Request) (batches []byte, err error) {
	c := coder{b: payload, reading: true}
	m.code(&c)
	return c.b, wrap("request", c.err)
}

// DecodeAnswer reads an answer. The batches before it are part of payload.
func DecodeAnswer(payload []byte, m Message) (batches []byte, err error) {
	const trailer = 4
	end := len(payload) - trailer
	if end < 0 || uint64(binary.LittleEndian.Uint32(payload[end:])) > uint64(end) {
		return nil, wrap("answer", errShort)
	}
	start := end - int(binary.LittleEndian.Uint32(payload[end:]))
	c := coder{b: payload[start:end], reading: true}
	begin(&c)
	if m.code(&c); len(c.b) > 0 {
		c.fail(fmt.Errorf("%d bytes follow its end", len(c.b)))
	}
	return payload[:start], wrap("answer", c.err)
}

func begin(c *coder) {
	v := byte(version)
	if c.byte(&v); c.err == nil && v != version {
		c.fail(fmt.Errorf("it has version %d, this broker supports %d", v, version))
	}
}

func wrap(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s of another broker: %w", what, err)
	}
	return nil
}
