package engine

import (
	"context"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/redpanda"
)

// sandbox is what all instances of a pool share: label, configuration, limit, log and counters.
type sandbox struct {
	engine   *Engine
	observer Observer
	label    string
	config   map[string]string // top-level keys, as config_get shows them
	raw      []byte            // what wasmill_init_v1 gets
	limit    int64             // linear memory of one instance, bytes
	// environment are variables, each with a zero byte at its end. GOMEMLIMIT tells Go's collector when to work harder;
	// it is the only one but for modules of Redpanda's ABI.
	environment string
	topics      redpanda.Topics // of such a module
	log         *guestLog
	meters      guestMetrics
	noMetrics   bool
	secrets     *secrets // of config; nil if it has none
	pace        pace
}

func (c *code) newSandbox(observer Observer, label string, raw []byte, limit int64) *sandbox {
	e := c.engine
	s := &sandbox{engine: e, observer: observer, label: label, raw: raw, limit: limit}
	s.log = newGuestLog(label, e)
	heap := max(limit-int64(c.info.MemoryMinBytes), 0) // Go does not count its static data, which includes embedded files
	s.environment = "GOMEMLIMIT=" + strconv.FormatInt(heap/4*3, 10) + "\x00"
	s.meters = guestMetrics{observer: observer, label: label}
	return s
}

// adopt gives a module for Redpanda what it finds in its environment there.
func (s *sandbox) adopt(topics redpanda.Topics) error {
	variables, err := topics.Environment(s.config)
	if err != nil {
		return fmt.Errorf("%s: %w", s.label, err)
	}
	s.topics = topics
	for _, v := range variables {
		s.environment += v + "\x00"
	}
	return nil
}

// noteFailure writes down why the module failed, beside what it said itself.
func (s *sandbox) noteFailure(err error) {
	if err == nil {
		return
	}
	var guest *GuestError
	if errors.As(err, &guest) {
		s.log.note(slog.LevelError, []byte(guest.Op+" failed: "+guest.Reason()))
	}
}

// parseConfig checks a stage's configuration and returns the text for wasmill_init_v1 and the values for
// config_get.
func parseConfig(config []byte) ([]byte, map[string]string, error) {
	if len(config) == 0 || string(config) == "null" {
		config = []byte("{}")
	}
	if len(config) > abi.MaxConfigBytes {
		return nil, nil, fmt.Errorf("configuration of %d bytes, the limit is %d", len(config), abi.MaxConfigBytes)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(config, &fields); err != nil {
		return nil, nil, fmt.Errorf("configuration must be a JSON object: %w", err)
	}
	values := make(map[string]string, len(fields))
	for key, raw := range fields {
		var text string
		if json.Unmarshal(raw, &text) == nil && raw[0] == '"' {
			values[key] = text
		} else {
			values[key] = string(raw)
		}
	}
	return config, values, nil
}

// call is the state of an instance's call, for the host functions. Each instance has one.
type call struct {
	sandbox  *sandbox
	tank     tank
	command  *command   // of a module for Redpanda; else nil
	in       *abi.Input // nil outside a batch
	random   *rand.ChaCha8
	seeded   bool      // random has been seeded for in
	starting bool      // before the first batch: log lines are remembered
	lastLine string    // the last one
	out      lineSplit // standard output
	err      lineSplit // standard error
	notes    notes     // of the call under way
	stderr   string    // the first words on standard error since the call began, or the last line that was logged as an error: why it traps
	uptime   monotonicClock
	changed  int // bytes of state that the call has changed
	lookup   lastLookup
	declared *string // receives the declaration of fields; nil outside wasmill_fields_v1

	drewAtStart bool // random bytes, outside a batch
}

const maxStderr = 256 // bytes of standard error in call.stderr

// callContext carries a call to the host functions, which find it without a search. No module code runs under a derived context,
// because the meter exports the start function.
type callContext struct {
	context.Context
	call *call
}

func newCall(s *sandbox) *call {
	c := &call{sandbox: s, starting: true, uptime: newMonotonicClock(s.engine.opts.Now().UnixMilli())}
	c.out.line = func(line []byte) { c.logLine(slog.LevelInfo, c.masked(line)) }
	c.err.line = func(line []byte) {
		line = c.masked(line)
		if c.stderr == "" || strings.HasSuffix(c.stderr, ":") && len(c.stderr) < maxStderr { // Rust says where it panics, and why in the next line
			text := strings.TrimSpace(c.stderr + " " + string(line[:min(len(line), maxStderr-len(c.stderr))]))
			c.stderr = strings.ToValidUTF8(text, "\uFFFD")
		}
		c.logLine(slog.LevelWarn, line)
	}
	return c
}

func (c *call) logLine(level slog.Level, line []byte) {
	c.tank.pay(logLineFuel)
	if level == slog.LevelError { // the last one counts: those before were survived
		c.stderr = strings.ToValidUTF8(string(line[:min(len(line), maxMessage)]), "\uFFFD")
	}
	if c.starting {
		c.lastLine = string(line)
	}
	if c.notes.hold {
		c.notes.line(c.sandbox.label, level, line)
		return
	}
	c.sandbox.log.line(level, line)
}

// count adds to a sum of the module's own.
func (c *call) count(name []byte, delta int64) {
	if c.in != nil {
		if state, ok := c.in.State.(interface{ Count([]byte, int64) }); ok {
			state.Count(name, delta)
		}
	}
	if c.sandbox.noMetrics {
		return
	}
	if s := c.sandbox.secrets; s != nil && validMetric(name) {
		c.tank.pay(maskFuelPerByte * int64(len(name)))
		if s.inName(string(name)) {
			return
		}
	}
	if c.in == nil {
		c.sandbox.meters.add(name, delta)
		return
	}
	c.notes.add(name, delta)
}

// now is record time, so that a repeated call gets the same time.
func (c *call) now() int64 {
	c.needRecord()
	if c.in != nil {
		return c.in.BaseTimestamp
	}
	return c.sandbox.engine.opts.Now().UnixMilli()
}

// begin and end enclose one batch.
func (c *call) begin(in *abi.Input) {
	c.uptime.follow(in.BaseTimestamp)
	c.in, c.seeded, c.starting, c.stderr, c.changed = in, false, false, "", 0
}

func (c *call) end() { c.in, c.lookup.unread, c.lookup.key = nil, nil, nil }

// fill writes random bytes. During a batch they depend only on the module and the call, so that a retry repeats them.
// Otherwise they are cryptographic: instances must not seed their generators and hash tables alike.
func (c *call) fill(b []byte) {
	c.needRecord()
	if c.in == nil {
		_, _ = cryptorand.Read(b) // never fails
		c.drewAtStart = true
		return
	}
	if !c.seeded {
		seed := sha256.New()
		seed.Write(c.sandbox.raw)
		seed.Write([]byte(c.sandbox.label))
		var n [20]byte
		binary.LittleEndian.PutUint32(n[0:], uint32(c.in.Partition))
		binary.LittleEndian.PutUint64(n[4:], uint64(c.in.BaseTimestamp))
		binary.LittleEndian.PutUint64(n[12:], uint64(c.in.Offset(0)))
		seed.Write(n[:])
		seed.Write([]byte(c.in.Topic))
		if c.in.Salt != (abi.Salt{}) {
			_ = binary.Write(seed, binary.LittleEndian, c.in.Salt) // a hash takes every write
		}
		c.random = rand.NewChaCha8([32]byte(seed.Sum(nil)))
		c.seeded = true
	}
	_, _ = c.random.Read(b) // never fails
}

func callOf(ctx context.Context) *call { return ctx.(*callContext).call }

var errOutOfBounds = errors.New("host function: address out of bounds")
