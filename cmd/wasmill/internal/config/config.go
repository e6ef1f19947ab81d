// Package config is the configuration of a broker process: a plain struct, where its values come
// from, and what is wrong with them.
//
// Every value has one name: the flag --log-level is the variable WASMILL_LOG_LEVEL and the
// key log-level of the YAML file. Flags win over variables, variables over the file, the file over
// the defaults.
package config

import (
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/admission"
)

// Config is all that can be said about a broker process. Zero is not a default: take Default.
type Config struct {
	Data      string
	HTTP      string
	Advertise string
	BrokerID  string // "" for what the data directory or the cluster says

	Kafka, AdvertiseKafka string // see KafkaAddress and AdvertisedKafka
	KafkaListener         string // see KafkaListeners
	KafkaAutoCreate       bool
	KafkaLeaderOnly       bool
	KafkaPartitions       int
	KafkaRebalanceDelay   time.Duration

	Peer          string // "" for the port after that of HTTP: see PeerAddress
	AdvertisePeer string // "" for the address that is listened on: see AdvertisedPeer
	// PeerCert, PeerKey and PeerCA are files. All or none.
	PeerCert, PeerKey, PeerCA string

	Join string // elements with commas between them: see Seeds
	Rack string

	ClusterSize       int // 0 for the number of brokers in Join
	HoldFormatVersion int // 0 for none

	TLSDir                               string // see applyTLSDir
	TLSCert, TLSKey, TLSClientCA, JoinCA string // files
	TLSRequireClientCert                 bool
	AllowPlaintext                       string // see PlaintextHTTP and PlaintextPeers

	Auth           string // api.AuthOff, api.AuthLog or api.AuthOn
	AdminTokenFile string // see Tokens
	ModuleKeys     string // a file
	SecretKeyFile  string // see ReadSecretKeys

	OIDCIssuer, OIDCAudience, OIDCSubjectClaim, OIDCGroupsClaim, OIDCCA string

	CORSOrigin    string // elements with commas between them: see Origins
	AllowedHost   string // likewise: see Hosts
	AllowOutbound string // likewise: see Outbound
	Console       bool

	OutboundProxy    string // may contain a password
	OutboundNoProxy  string
	OutboundProxyDNS bool

	LogLevel  string
	LogFormat string

	MaxBodyBytes     Bytes
	MaxModuleBytes   Bytes
	MaxFetchBytes    Bytes
	MaxInFlightBytes Bytes
	MaxConnections   int
	RecycleBytes     Bytes
	JournalBytes     Bytes
	MoveRate         Bytes // a second
	ScrubRate        Bytes // per second
	ScrubInterval    time.Duration
	WasmInstances    int
	WasmMemoryBytes  Bytes
	WasmCodeBytes    Bytes

	MemoryLimit            Bytes // of the process and its children; 0: none
	CompileMemoryBytes     Bytes
	CoordinatorMemoryBytes Bytes
	StateMemoryBytes       Bytes
	MaxStateBytes          Bytes
	TableCacheBytes        Bytes
	MaxTableBytes          Bytes

	CompactMemoryBytes Bytes
	CompactRate        Bytes // a second; 0: no limit

	AllowAWSIdentity string // see AWSIdentityUsers

	TierStore, TierEndpoint string
	TierEncryption          string
	TierKMSKeyID            string
	TierChecksum            string
	TierTimeout             time.Duration
	TierCacheBytes          Bytes
	TierUploadRate          Bytes // per second; 0: no limit

	MaintainEvery   time.Duration
	ReplaceAfter    time.Duration
	MinReplication  int
	ShutdownTimeout time.Duration
	OTLPEndpoint    string
	Pprof           string
}

// Default is the configuration of a broker that is given none.
func Default() Config {
	return Config{
		Console:         true,
		Data:            "./wasmill-data",
		HTTP:            "127.0.0.1:8640",
		LogLevel:        "info",
		LogFormat:       "text",
		MaxBodyBytes:    32 << 20,
		MaxModuleBytes:  64 << 20,
		MaxFetchBytes:   16 << 20,
		MaxConnections:  16384,
		KafkaPartitions: 1,
		RecycleBytes:    256 << 20,
		JournalBytes:    32 << 20,
		MoveRate:        64 << 20,
		ScrubRate:       16 << 20,
		ScrubInterval:   7 * 24 * time.Hour,

		AllowPlaintext:   plaintextNone,
		Auth:             api.AuthOff,
		OIDCSubjectClaim: "sub",
		OIDCGroupsClaim:  "groups",

		MaxStateBytes: 4 << 30,
		MaxTableBytes: 4 << 30,
		CompactRate:   64 << 20,
		TierTimeout:   30 * time.Second,

		MaintainEvery:   30 * time.Second,
		ReplaceAfter:    15 * time.Minute,
		MinReplication:  1,
		ShutdownTimeout: 30 * time.Second,
	}.withDefaultBudgets()
}

// withDefaultBudgets sets the budgets of a broker without a memory limit.
func (c Config) withDefaultBudgets() Config {
	plan := admission.NewPlan(admission.Settings{Tiered: true})
	for name, value := range c.budgets() {
		*value = Bytes(plan.Size(name))
	}
	return c
}

// Flags declares a flag for every value. Read them with Load.
func Flags(f *pflag.FlagSet) {
	c := Default()
	c.flags(f)
}

// flags declares the flags that set c, which has the defaults.
func (c *Config) flags(f *pflag.FlagSet) {
	f.StringVar(&c.Data, "data", c.Data, "data directory; created if missing")
	f.StringVar(&c.HTTP, "http", c.HTTP, "address to listen on; port 0 selects a free port")
	f.StringVar(&c.Advertise, "advertise", c.Advertise, "URL that clients use to reach this broker (default: the listen address, or this machine's outbound address when listening on all interfaces)")
	f.StringVar(&c.BrokerID, "broker-id", c.BrokerID, "id of this broker in its cluster (default: the id stored in the data directory; a new cluster's first broker is 1, and others get the next number)")
	f.StringVar(&c.Peer, "peer", c.Peer, "listen address for inter-broker traffic (default: the --http address with the next port)")
	f.StringVar(&c.AdvertisePeer, "advertise-peer", c.AdvertisePeer, "address that other brokers use to reach this broker, for example behind port forwarding (default: the --peer address)")
	f.StringVar(&c.PeerCert, "peer-cert", c.PeerCert, "PEM file with this broker's certificate; enables mutual TLS between brokers, which requires certificates signed by --peer-ca (default: none)")
	f.StringVar(&c.PeerKey, "peer-key", c.PeerKey, "PEM file with the private key for --peer-cert")
	f.StringVar(&c.PeerCA, "peer-ca", c.PeerCA, "PEM file with the CA certificates that sign broker certificates")
	f.Var((*list)(&c.Join), "join", "HTTP addresses of brokers in the cluster to join, such as broker-1:8640; one reachable broker is enough (default: none)")
	f.IntVar(&c.ClusterSize, "cluster-size", c.ClusterSize, "number of empty brokers that must be present before a new cluster forms and creates topics; 0: all brokers in --join")
	c.securityFlags(f)
	c.kafkaFlags(f)
	c.tierFlags(f)
	c.proxyFlags(f)
	f.Var((*list)(&c.AllowAWSIdentity), "allow-aws-identity", "connectors that may use the broker's AWS credentials, as sink:NAME, link:NAME or KIND:PREFIX* (default: none)")
	f.StringVar(&c.Rack, "rack", c.Rack, "rack, room or zone of this broker; replicas are spread across racks (default: none)")
	f.Var((*list)(&c.CORSOrigin), "cors-origin", "origins of web pages that may use this broker, such as https://console.example.com; * for all (default: none)")
	f.Var((*list)(&c.AllowOutbound), "allow-outbound", "hosts, *.DOMAIN patterns, IP addresses and CIDR ranges that links and sinks may connect to, each with an optional :PORT (default: none)")
	f.Var((*list)(&c.AllowedHost), "allowed-host", "additional host names that clients use for this broker, for example behind a proxy; IP addresses, names without a dot, private domains and the --advertise host are always allowed; * for any")
	f.BoolVar(&c.Console, "console", c.Console, "serve the web console at /ui/; disable it with --console=false")
	f.StringVar(&c.LogLevel, "log-level", c.LogLevel, "debug, info, warn or error")
	f.StringVar(&c.LogFormat, "log-format", c.LogFormat, "text or json")
	f.Var(&c.MaxBodyBytes, "max-body-bytes", "maximum size of a request body")
	f.Var(&c.MaxModuleBytes, "max-module-bytes", "maximum size of an uploaded module")
	f.Var(&c.MaxFetchBytes, "max-fetch-bytes", "maximum size of a fetch response; at most a quarter of --max-in-flight-bytes")
	f.Var(&c.MaxInFlightBytes, "max-in-flight-bytes", "total memory for requests: half for bodies and their parsed records, a quarter for responses, and an eighth each for decompressed batches and pending writes; excess requests are told to retry later")
	f.Var((*count)(&c.MaxConnections), "max-connections", "number of concurrent HTTP and Kafka connections")
	f.Var(&c.RecycleBytes, "recycle-bytes", "deleted segment files kept for reuse; 0 for none")
	f.Var(&c.JournalBytes, "journal-bytes", "size of the file in which partitions share disk syncs; 0 for none")
	f.DurationVar(&c.ScrubInterval, "scrub-interval", c.ScrubInterval,
		"how often the checksums of each replica are verified in the background; 0s for never")
	f.Var(&c.ScrubRate, "scrub-rate", "bytes per second that background verification reads; 0 for no limit")
	f.IntVar(&c.HoldFormatVersion, "hold-format-version", c.HoldFormatVersion,
		"keep the format version from rising above this one until 'wasmill cluster finalize', so that a downgrade stays possible; 0 for no hold")
	f.DurationVar(&c.ReplaceAfter, "replace-after", c.ReplaceAfter,
		"time after which the replicas and metadata vote of a broker that is down are re-created on other brokers; 0s for never")
	f.Var((*count)(&c.MinReplication), "min-replication",
		"lowest replication factor of new and altered topics, and the number of brokers that must remain after a drain")
	f.Var(&c.MoveRate, "move-rate", "total bytes per second that this broker sends to new and rebuilt replicas")
	f.Var((*count)(&c.WasmInstances), "wasm-instances", "maximum concurrent instances per module; 0: one per CPU")
	f.Var(&c.WasmMemoryBytes, "wasm-memory-bytes", "total memory for module instances")
	f.Var(&c.WasmCodeBytes, "wasm-code-bytes", "total memory for the compiled code of modules")
	f.Var(&c.MemoryLimit, "memory-limit", "memory available to the broker; lowers the defaults of all memory budgets "+
		"and of --max-connections, and sets Go's memory limit; 0 for none (default: the cgroup limit)")
	f.Var(&c.CompileMemoryBytes, "compile-memory-bytes", "total memory of the processes that compile modules")
	f.Var(&c.CoordinatorMemoryBytes, "coordinator-memory-bytes", "memory for the state of groups, queues and transactions")
	f.Var(&c.StateMemoryBytes, "state-memory-bytes", "memory for caching the state of all derivations, by default an eighth of the machine's if that is more; lookup tables use up to half as much again")
	f.Var(&c.MaxStateBytes, "max-state-bytes", "maximum state of a derivation per source partition; a derivation that exceeds it pauses")
	f.Var(&c.TableCacheBytes, "table-cache-bytes", "memory for caching the rows of all lookup tables; below 32MiB there is no cache")
	f.Var(&c.MaxTableBytes, "max-table-bytes", "maximum keys and values of one lookup table; the stages of a larger table stop")
	f.Var(&c.CompactMemoryBytes, "compact-memory-bytes", "memory for the compaction key map, at 16 bytes per key; a log with more changed keys needs several passes")
	f.Var(&c.CompactRate, "compact-rate", "bytes per second that compaction reads and writes; 0 for no limit")
	f.DurationVar(&c.MaintainEvery, "maintain-every", c.MaintainEvery, "interval between retention checks")
	f.DurationVar(&c.ShutdownTimeout, "shutdown-timeout", c.ShutdownTimeout, "time allowed for requests to finish during shutdown")
	f.StringVar(&c.OTLPEndpoint, "otlp-endpoint", c.OTLPEndpoint, "URL of an OpenTelemetry collector to export to, such as http://127.0.0.1:4318 (default: none)")
	f.StringVar(&c.Pprof, "pprof", c.Pprof, "address for Go profiles under /debug/pprof/; restrict it to trusted users; must be loopback with --auth (default: none)")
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
		fault("http", "%v; use HOST:PORT such as 127.0.0.1:8640", err)
	}
	if c.Advertise != "" {
		if err := checkAdvertised(c.Advertise); err != nil {
			fault("advertise", "%v; use a URL such as http://broker-1.example.com:8640", err)
		}
	}
	if c.Pprof != "" {
		if err := checkAddress(c.Pprof); err != nil {
			fault("pprof", "%v; use HOST:PORT such as 127.0.0.1:6060", err)
		}
	}
	if c.OTLPEndpoint != "" {
		if err := checkURL(c.OTLPEndpoint); err != nil {
			fault("otlp-endpoint", "%v; use a URL such as http://127.0.0.1:4318", err)
		}
	}
	c.validateCluster(fault)
	c.validateKafka(fault)
	c.validateListeners(fault)
	c.validateTier(fault)
	c.validateTLS(fault)
	c.validateAuth(fault)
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
		{"scrub-rate", c.ScrubRate, 0, 1 << 50},
		{"journal-bytes", c.JournalBytes, 0, 1 << 30},
		{"wasm-memory-bytes", c.WasmMemoryBytes, 16 << 20, 1 << 50},
		{"compile-memory-bytes", c.CompileMemoryBytes, 32 << 20, 1 << 50},
		{"coordinator-memory-bytes", c.CoordinatorMemoryBytes, 1 << 20, 1 << 50},
		{"state-memory-bytes", c.StateMemoryBytes, 8 << 20, 1 << 50},
		{"max-state-bytes", c.MaxStateBytes, 1 << 10, 1 << 50},
		{"table-cache-bytes", c.TableCacheBytes, 0, 1 << 40},
		{"max-table-bytes", c.MaxTableBytes, 1 << 10, 1 << 50},
		{"wasm-code-bytes", c.WasmCodeBytes, 16 << 20, 1 << 50},
		{"compact-memory-bytes", c.CompactMemoryBytes, 1 << 20, 1 << 50},
		{"compact-rate", c.CompactRate, 0, 1 << 50},
		{"tier-cache", c.TierCacheBytes, 4 << 20, 1 << 50},
	} {
		if v.value < v.least || v.value > v.most {
			fault(v.name, "%s is not between %s and %s", v.value, v.least, v.most)
		}
	}
	if c.CompactRate > 0 && c.CompactRate < 1<<20 { // a partition that closes waits for the step at hand
		fault("compact-rate", "%s is less than %s; 0 sets no limit", c.CompactRate, Bytes(1<<20))
	}
	if c.JournalBytes > 0 && c.JournalBytes < 1<<20 {
		fault("journal-bytes", "%s is less than %s; 0 disables the journal", c.JournalBytes, Bytes(1<<20))
	}
	if c.ScrubRate > 0 && c.ScrubRate < 64<<10 {
		fault("scrub-rate", "%s is less than %s; 0 sets no limit", c.ScrubRate, Bytes(64<<10))
	}
	if c.ScrubInterval != 0 && c.ScrubInterval < time.Second {
		fault("scrub-interval", "%v is less than 1s; 0s disables background verification", c.ScrubInterval)
	}
	largest := max(c.MaxBodyBytes, c.MaxModuleBytes)
	if buffer := bufferFor(largest); c.MaxInFlightBytes < 2*buffer {
		fault("max-in-flight-bytes", "%s must be at least %s: half of it is for bodies, and the largest, %s, needs %s",
			c.MaxInFlightBytes, 2*buffer, largest, buffer)
	}
	if answers := c.answerBytes(); c.MaxFetchBytes > answers {
		fault("max-fetch-bytes", "%s is more than a quarter of max-in-flight-bytes, %s, the share for responses; lower it, or raise max-in-flight-bytes to %s",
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
