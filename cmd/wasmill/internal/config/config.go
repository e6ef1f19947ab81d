// Package config is the configuration of a broker process: a plain struct, where its values come
// from, and what is wrong with them.
//
// Every value has one name: the flag --log-level is the variable WASMILL_LOG_LEVEL and the
// key log-level of the YAML file. Flags win over variables, variables over the file, the file over
// the defaults.
package config

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/core/admission"
)

// Bytes is a size; in text it may bear a unit such as 64MiB.
type Bytes int64

// UnmarshalText reads "1048576", "1MiB", "1 MB".
func (b *Bytes) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > 1<<62 || bytes.ContainsRune(text, ',') { // which is a decimal point to some and nothing to others
		return fmt.Errorf("%q is not a size such as 64MiB", text)
	}
	*b = Bytes(n)
	return nil
}

// String is the size in the unit that shows it exactly.
func (b Bytes) String() string {
	for _, u := range []struct {
		name string
		size Bytes
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if b > 0 && b%u.size == 0 {
			return strconv.FormatInt(int64(b/u.size), 10) + u.name
		}
	}
	return strconv.FormatInt(int64(b), 10)
}

// Set and Type make it a flag.
func (b *Bytes) Set(s string) error { return b.UnmarshalText([]byte(s)) }

// Type is what help shows in the place of a value.
func (b *Bytes) Type() string { return "size" }

// count is a number of things, in decimal digits alone: 010 is ten, which is not what pflag's own takes it for.
type count int

// Set, String and Type make it a flag.
func (c *count) Set(s string) error {
	n, err := strconv.Atoi(s)
	if err != nil {
		return fmt.Errorf("%q is not a whole number in decimal digits", s)
	}
	*c = count(n)
	return nil
}

func (c *count) String() string { return strconv.Itoa(int(*c)) }

// Type is what help shows in the place of a value.
func (c *count) Type() string { return "int" }

// Config is all that can be said about a broker process. Zero is not a default: take Default.
type Config struct {
	Data      string
	HTTP      string
	Advertise string
	BrokerID  string // "" for what the data directory or the cluster says

	Peer          string // "" for the port after that of HTTP: see PeerAddress
	AdvertisePeer string // "" for the address that is listened on: see AdvertisedPeer
	// PeerCert, PeerKey and PeerCA are files: see PeerTLS. All or none.
	PeerCert, PeerKey, PeerCA string

	Join string // elements with commas between them: see Seeds
	Rack string

	CORSOrigin  string // elements with commas between them: see Origins
	AllowedHost string // likewise: see Hosts

	LogLevel  string
	LogFormat string

	MaxBodyBytes     Bytes
	MaxModuleBytes   Bytes
	MaxFetchBytes    Bytes
	MaxInFlightBytes Bytes
	MaxConnections   int
	RecycleBytes     Bytes
	MoveRate         Bytes // a second
	WasmInstances    int
	WasmMemoryBytes  Bytes
	WasmCodeBytes    Bytes

	MemoryLimit            Bytes // of the process and its children; 0: none
	CompileMemoryBytes     Bytes
	CoordinatorMemoryBytes Bytes

	CompactMemoryBytes Bytes
	CompactRate        Bytes // a second; 0: no limit

	MaintainEvery   time.Duration
	ShutdownTimeout time.Duration
	OTLPEndpoint    string
	Pprof           string
}

// Default is the configuration of a broker that is given none.
func Default() Config {
	return Config{
		Data:             "./wasmill-data",
		HTTP:             "127.0.0.1:8640",
		LogLevel:         "info",
		LogFormat:        "text",
		MaxBodyBytes:     32 << 20,
		MaxModuleBytes:   64 << 20,
		MaxFetchBytes:    16 << 20,
		MaxInFlightBytes: admission.DefaultTotal,
		MaxConnections:   16384,
		RecycleBytes:     256 << 20,
		MoveRate:         64 << 20,
		WasmMemoryBytes:  1 << 30,
		WasmCodeBytes:    1 << 30,

		CompileMemoryBytes:     6 << 30,
		CoordinatorMemoryBytes: 128 << 20,

		CompactMemoryBytes: 128 << 20,
		CompactRate:        64 << 20,

		MaintainEvery:   30 * time.Second,
		ShutdownTimeout: 30 * time.Second,
	}
}

// Flags declares a flag for every value. Read them with Load.
func Flags(f *pflag.FlagSet) {
	c := Default()
	c.flags(f)
}

// flags declares the flags that set c, which has the defaults.
func (c *Config) flags(f *pflag.FlagSet) {
	f.StringVar(&c.Data, "data", c.Data, "directory that holds all data; made when missing")
	f.StringVar(&c.HTTP, "http", c.HTTP, "address to listen on; port 0 takes a free one")
	f.StringVar(&c.Advertise, "advertise", c.Advertise, "URL under which clients reach this broker (default: the address that it listens on; where that is all of them, the one that this machine uses to reach others)")
	f.StringVar(&c.BrokerID, "broker-id", c.BrokerID, "name of this broker in its cluster (default: that of the data directory; a new cluster's first broker is 1, others get the next number)")
	f.StringVar(&c.Peer, "peer", c.Peer, "address to listen on for the other brokers of the cluster (default: that of --http, with the next port)")
	f.StringVar(&c.AdvertisePeer, "advertise-peer", c.AdvertisePeer, "address under which the other brokers reach this one, where that is not the address of --peer, as behind a port that is forwarded (default: that of --peer)")
	f.StringVar(&c.PeerCert, "peer-cert", c.PeerCert, "file with this broker's certificate, in PEM: brokers then encrypt what they say to each other, and talk to nobody without a certificate of --peer-ca (default: none)")
	f.StringVar(&c.PeerKey, "peer-key", c.PeerKey, "file with the key of --peer-cert, in PEM")
	f.StringVar(&c.PeerCA, "peer-ca", c.PeerCA, "file with the certificates of the authorities that sign those of the brokers, in PEM")
	f.Var((*list)(&c.Join), "join", "HTTP addresses of brokers whose cluster this one joins, such as broker-1:8640; one that answers is enough (default: none)")
	f.StringVar(&c.Rack, "rack", c.Rack, "rack, room or zone of this broker: replicas are spread over them (default: none)")
	f.Var((*list)(&c.CORSOrigin), "cors-origin", "origins of web pages that may use this broker, such as https://console.example.com; * for all (default: none)")
	f.Var((*list)(&c.AllowedHost), "allowed-host", "further host names that clients use for this broker, as behind a proxy; addresses, names without a dot, those of private domains and of --advertise need not be told; * for any")
	f.StringVar(&c.LogLevel, "log-level", c.LogLevel, "debug, info, warn or error")
	f.StringVar(&c.LogFormat, "log-format", c.LogFormat, "text or json")
	f.Var(&c.MaxBodyBytes, "max-body-bytes", "largest body of a request")
	f.Var(&c.MaxModuleBytes, "max-module-bytes", "largest module that may be uploaded")
	f.Var(&c.MaxFetchBytes, "max-fetch-bytes", "most that one fetch answers; at most a quarter of --max-in-flight-bytes")
	f.Var(&c.MaxInFlightBytes, "max-in-flight-bytes", "memory of all requests together: half for bodies and their parsed records, a quarter for answers, an eighth each for decompressed batches and for records that wait for the disk; what does not fit is told to wait")
	f.Var((*count)(&c.MaxConnections), "max-connections", "connections at a time")
	f.Var(&c.RecycleBytes, "recycle-bytes", "deleted segment files kept for reuse; 0 for none")
	f.Var(&c.MoveRate, "move-rate", "bytes a second that this broker sends to new replicas, all of them together")
	f.Var((*count)(&c.WasmInstances), "wasm-instances", "instances of a module that run at a time; 0: one per processor")
	f.Var(&c.WasmMemoryBytes, "wasm-memory-bytes", "memory of all instances of modules together")
	f.Var(&c.WasmCodeBytes, "wasm-code-bytes", "machine code of all modules together that is in memory")
	f.Var(&c.MemoryLimit, "memory-limit", "memory available to the broker; lowers the defaults of all memory budgets "+
		"and of --max-connections, and sets Go's memory limit; 0 for none (default: the cgroup limit)")
	f.Var(&c.CompileMemoryBytes, "compile-memory-bytes", "total memory of the processes that compile modules")
	f.Var(&c.CoordinatorMemoryBytes, "coordinator-memory-bytes", "memory for the state of groups, queues and transactions")
	f.Var(&c.CompactMemoryBytes, "compact-memory-bytes", "memory for the keys of the log that is being compacted, 16 bytes for each; a log with more changed keys is gone over several times")
	f.Var(&c.CompactRate, "compact-rate", "bytes a second that compaction reads and writes; 0 for no limit")
	f.DurationVar(&c.MaintainEvery, "maintain-every", c.MaintainEvery, "how often retention is looked after")
	f.DurationVar(&c.ShutdownTimeout, "shutdown-timeout", c.ShutdownTimeout, "how long requests may take to end when the broker stops")
	f.StringVar(&c.OTLPEndpoint, "otlp-endpoint", c.OTLPEndpoint, "URL of an OpenTelemetry collector to export to, such as http://127.0.0.1:4318 (default: none)")
	f.StringVar(&c.Pprof, "pprof", c.Pprof, "address for Go profiles under /debug/pprof/; only for people you trust (default: none)")
}

// keys are the names of all values, sorted.
func keys() []string {
	var names []string
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	Flags(f)
	f.VisitAll(func(fl *pflag.Flag) { names = append(names, fl.Name) })
	return names
}

// Validate reports every fault at once, each with the name of its value.
func (c Config) Validate() error {
	var faults []error
	fault := func(name, format string, args ...any) {
		faults = append(faults, fmt.Errorf("%s: %s", name, fmt.Sprintf(format, args...)))
	}
	if strings.TrimSpace(c.Data) == "" {
		fault("data", "must name a directory")
	}
	if err := checkAddress(c.HTTP); err != nil {
		fault("http", "%v; give HOST:PORT such as 127.0.0.1:8640", err)
	}
	if c.Advertise != "" {
		if err := checkAdvertised(c.Advertise); err != nil {
			fault("advertise", "%v; give a URL such as http://broker-1.example.com:8640", err)
		}
	}
	if c.Pprof != "" {
		if err := checkAddress(c.Pprof); err != nil {
			fault("pprof", "%v; give HOST:PORT such as 127.0.0.1:6060", err)
		}
	}
	if c.OTLPEndpoint != "" {
		if err := checkURL(c.OTLPEndpoint); err != nil {
			fault("otlp-endpoint", "%v; give a URL such as http://127.0.0.1:4318", err)
		}
	}
	c.validateCluster(fault)
	if _, err := c.Level(); err != nil {
		fault("log-level", "%q is not debug, info, warn or error", c.LogLevel)
	}
	if c.LogFormat != "text" && c.LogFormat != "json" {
		fault("log-format", "%q is not text or json", c.LogFormat)
	}
	c.validateSenders(fault)
	c.validateLimits(fault)
	return errors.Join(faults...)
}

func (c Config) validateLimits(fault func(name, format string, args ...any)) {
	for _, v := range []struct {
		name               string
		value, least, most Bytes
	}{
		{"max-body-bytes", c.MaxBodyBytes, 64 << 10, 1 << 30},
		{"max-module-bytes", c.MaxModuleBytes, 4 << 10, 1 << 30},
		{"max-fetch-bytes", c.MaxFetchBytes, 64 << 10, 1 << 30},
		{"max-in-flight-bytes", c.MaxInFlightBytes, 1 << 20, 1 << 50},
		{"recycle-bytes", c.RecycleBytes, 0, 1 << 50},
		{"move-rate", c.MoveRate, 64 << 10, 1 << 50},
		{"wasm-memory-bytes", c.WasmMemoryBytes, 16 << 20, 1 << 50},
		{"compile-memory-bytes", c.CompileMemoryBytes, 32 << 20, 1 << 50},
		{"coordinator-memory-bytes", c.CoordinatorMemoryBytes, 1 << 20, 1 << 50},
		{"wasm-code-bytes", c.WasmCodeBytes, 16 << 20, 1 << 50},
		{"compact-memory-bytes", c.CompactMemoryBytes, 1 << 20, 1 << 50},
		{"compact-rate", c.CompactRate, 0, 1 << 50},
	} {
		if v.value < v.least || v.value > v.most {
			fault(v.name, "%s is not between %s and %s", v.value, v.least, v.most)
		}
	}
	if c.CompactRate > 0 && c.CompactRate < 1<<20 { // a partition that closes waits for the step at hand
		fault("compact-rate", "%s is less than %s; 0 sets no limit", c.CompactRate, Bytes(1<<20))
	}
	largest := max(c.MaxBodyBytes, c.MaxModuleBytes)
	if buffer := bufferFor(largest); c.MaxInFlightBytes < 2*buffer {
		fault("max-in-flight-bytes", "%s must be at least %s: half of it is for bodies, and the largest, %s, needs %s",
			c.MaxInFlightBytes, 2*buffer, largest, buffer)
	}
	if answers := c.answerBytes(); c.MaxFetchBytes > answers {
		fault("max-fetch-bytes", "%s is more than a quarter of max-in-flight-bytes, %s: answers get no more; lower it, or raise max-in-flight-bytes to %s",
			c.MaxFetchBytes, answers, 4*c.MaxFetchBytes)
	}
	if c.MaxConnections < 1 || c.MaxConnections > 1<<20 {
		fault("max-connections", "%d is not between 1 and %d", c.MaxConnections, 1<<20)
	}
	if c.WasmInstances < 0 || c.WasmInstances > 1024 {
		fault("wasm-instances", "%d is not between 0 and 1024", c.WasmInstances)
	}
	if c.MaintainEvery < 100*time.Millisecond || c.MaintainEvery > time.Hour {
		fault("maintain-every", "%v is not between 100ms and 1h", c.MaintainEvery)
	}
	if c.ShutdownTimeout < time.Second || c.ShutdownTimeout > time.Hour {
		fault("shutdown-timeout", "%v is not between 1s and 1h", c.ShutdownTimeout)
	}
}

// answerBytes is the part of the memory of requests that answers get.
func (c Config) answerBytes() Bytes {
	return Bytes(admission.Divide(int64(c.MaxInFlightBytes)).Answers)
}

// bufferFor is the memory for a body of n bytes: buffers are powers of two.
func bufferFor(n Bytes) Bytes {
	if n <= 1 {
		return n
	}
	return 1 << bits.Len64(uint64(n-1))
}

// Level is LogLevel as slog knows it.
func (c Config) Level() (slog.Level, error) {
	var l slog.Level
	switch c.LogLevel {
	case "debug", "info", "warn", "error":
		return l, l.UnmarshalText([]byte(c.LogLevel))
	}
	return l, fmt.Errorf("unknown log level %q", c.LogLevel)
}

func checkAddress(s string) error {
	_, port, err := net.SplitHostPort(s)
	if err != nil {
		return fmt.Errorf("%q is not an address", withoutUser(s))
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("port %q is not a number from 0 to 65535", withoutUser(port))
	}
	return nil
}

func checkURL(s string) error {
	u, err := url.Parse(s)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return fmt.Errorf("%q is not an http or https URL", withoutUser(s))
	}
	return nil
}

// withoutUser hides the credentials of a URL, which may be malformed, for an error message.
func withoutUser(s string) string {
	if at := strings.LastIndexByte(s, '@'); at >= 0 {
		return "***" + s[at:]
	}
	return s
}
