package brokertest

import (
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/wasm/engine"
)

// Compactions hands over what was compacted.
type Compactions struct {
	NoObserver
	Done chan log.Compacted
}

func (c Compactions) Compacted(_ string, done log.Compacted) {
	select {
	case c.Done <- done:
	default:
	}
}

// NoObserver ignores all events. A test embeds it and overrides some methods.
type NoObserver struct{ engine.NoObserver }

func (NoObserver) Received(string, int, int, int)         {}
func (NoObserver) Produced(string, *broker.ProduceResult) {}
func (NoObserver) Fetched(*broker.FetchResponse)          {}
func (NoObserver) Phase(string, time.Duration)            {}
func (NoObserver) Compacted(string, log.Compacted)        {}
func (NoObserver) Log(string, int32) log.Observer         { return nil }
