package config

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

// load parses a command line and loads, with the file's text if it is not empty.
func load(t *testing.T, yaml string, args ...string) (Config, error) {
	t.Helper()
	f := pflag.NewFlagSet("test", pflag.ContinueOnError)
	Flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatalf("parse %v: %v", args, err)
	}
	name := ""
	if yaml != "" {
		name = filepath.Join(t.TempDir(), "wasmill.yaml")
		if err := os.WriteFile(name, []byte(yaml), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Load(f, name)
}

func TestDefaultsNeedNothing(t *testing.T) {
	got, err := load(t, "")
	if err != nil {
		t.Fatal(err)
	}
	if got != Default() {
		t.Errorf("got %+v, want the defaults %+v", got, Default())
	}
}

func TestPrecedence(t *testing.T) {
	const yaml = "http: 127.0.0.1:1\nlog-level: warn\ndata: /from/file\nmax-body-bytes: 1MiB\nmaintain-every: 10s\nmax-connections: 7\n"
	t.Setenv("WASMILL_HTTP", "127.0.0.1:2")
	t.Setenv("WASMILL_LOG_LEVEL", "error")
	t.Setenv("WASMILL_MAX_IN_FLIGHT_BYTES", "128MiB")
	t.Setenv("WASMILL_SERVER", "http://not.ours:1")
	got, err := load(t, yaml, "--http", "127.0.0.1:3", "--shutdown-timeout", "5s", "--recycle-bytes", "0")
	if err != nil {
		t.Fatal(err)
	}
	want := Default()
	want.HTTP = "127.0.0.1:3" // flag over variable over file
	want.LogLevel = "error"   // variable over file
	want.Data = "/from/file"  // file over default
	want.MaxBodyBytes, want.MaxConnections = 1<<20, 7
	want.MaintainEvery = 10 * time.Second
	want.MaxInFlightBytes = 128 << 20
	want.ShutdownTimeout, want.RecycleBytes = 5*time.Second, 0
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestConfigFileFromVariable(t *testing.T) {
	name := filepath.Join(t.TempDir(), "c.yaml")
	if err := os.WriteFile(name, []byte("broker-id: seven\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("WASMILL_CONFIG", name)
	got, err := load(t, "")
	if err != nil || got.BrokerID != "seven" {
		t.Errorf("broker id %q, error %v", got.BrokerID, err)
	}
}

func TestEveryFaultIsReportedAtOnce(t *testing.T) {
	_, err := load(t, "", "--http", "nowhere", "--log-level", "loud", "--log-format", "xml", "--data", " ",
		"--broker-id", "a b", "--rack", "a/b", "--peer", "x", "--advertise-peer", "x", "--peer-cert", "nowhere", "--join", "y", "--cors-origin", "https://a/b", "--allowed-host", "a:1", "--allow-outbound", "10.0.0.0/33", "--outbound-proxy", "socks5://a", "--outbound-no-proxy", "*", "--advertise", "me", "--otlp-endpoint", "ftp://x", "--max-body-bytes", "1",
		"--max-module-bytes", "1", "--max-fetch-bytes", "1", "--max-in-flight-bytes", "1", "--max-connections", "0", "--move-rate", "1",
		"--journal-bytes", "1", "--scrub-interval", "1ms", "--scrub-rate", "1",
		"--memory-limit", "1", "--compile-memory-bytes", "1", "--coordinator-memory-bytes", "1",
		"--state-memory-bytes", "1", "--max-state-bytes", "1", "--max-table-bytes", "1", "--table-cache-bytes", "2000GiB",
		"--wasm-instances", "-1", "--wasm-memory-bytes", "1", "--wasm-code-bytes", "1", "--compact-memory-bytes", "1", "--compact-rate", "1", "--pprof", "x", "--maintain-every", "1ms", "--shutdown-timeout", "1ms",
		"--tls-dir", "x", "--tls-cert", "x", "--tls-client-ca", "x", "--tls-require-client-cert", "--join-ca", "x", "--allow-plaintext=x",
		"--kafka-listener", "x",
		"--kafka", "x", "--advertise-kafka", "0.0.0.0:9092", "--kafka-partitions", "0", "--kafka-rebalance-delay", "-1s",
		"--tier-endpoint", "x", "--tier-timeout", "0s", "--tier-cache", "1", "--tier-upload-rate", "1",
		"--tier-encryption", "kms", "--tier-kms-key-id", "x", "--tier-checksum", "md5", "--allow-aws-identity", "x",
		"--cluster-size", "-1", "--min-replication", "101", "--replace-after", "1ms", "--hold-format-version", "19",
		"--auth=x", "--admin-token-file", "x", "--module-keys", "x", "--secret-key-file", ".", "--oidc-issuer", "x", "--oidc-ca", "x", "--oidc-subject-claim", "")
	if err == nil {
		t.Fatal("no error")
	}
	for _, name := range keys() {
		if slices.Contains([]string{"recycle-bytes", "oidc-groups-claim", "kafka-auto-create", "kafka-leader-only", "outbound-proxy-dns", "console"}, name) {
			continue // every value that the flag takes is fine
		}
		if name == "tls-require-client-cert" || name == "tier-store" { // valid here; other tests cover them
			continue
		}
		if !strings.Contains(err.Error(), name+": ") {
			t.Errorf("no fault of %s in:\n%v", name, err)
		}
	}
}

// TestBadFiles: what a file says is either done as it is written or refused, whichever reader of YAML wrote it.
func TestBadFiles(t *testing.T) {
	for _, tc := range []struct{ name, yaml, want string }{
		{"unknown key", "htpp: 127.0.0.1:1\n", `line 1: unknown key "htpp"`},
		{"unknown nested key", "log:\n  level: info\n", `unknown key "log"`},
		{"other case", "HTTP: 127.0.0.1:1\n", `unknown key "HTTP"`},
		{"merged keys", "http: &a x\n<<: {data: x}\n", `unknown key "<<"`},
		{"repeated key", "log-level: info\nhttp: 127.0.0.1:1\nlog-level: debug\n", "line 3: log-level is set twice"},
		{"second document", "log-level: info\n---\nlog-level: debug\n", "line 2: another document begins"},
		{"empty second document", "log-level: info\n---\n", "another document begins"},
		{"not YAML", "http: [\n", "configuration file"},
		{"not YAML further down", "http: 127.0.0.1:1\n---\nhttp: [\n", "configuration file"},
		{"a list", "- http\n", "expected lines such as"},
		{"text", "http=127.0.0.1:1\n", "expected lines such as"},
		{"list for a value", "http: [a]\n", "http: must be one value"},
		{"nested list", "allow-outbound: [a, [b]]\n", "allow-outbound: element 2: must be one value"},
		{"mapping for a value", "http: {port: 1}\n", "http: must be one value"},
		{"no value", "data:\n", "data: has no value"},
		{"text for a number", "max-connections: many\n", `max-connections: "many" is not a whole number`},
		{"quoted number", "max-connections: \"7\"\n", `max-connections: "7" is not a whole number`},
		{"boolean for a number", "max-connections: true\n", `max-connections: "true" is not a whole number`},
		{"fraction for a number", "max-connections: 1.5\n", `max-connections: "1.5" is not a whole number`},
		{"octal number", "max-connections: 0100\n", `max-connections: "0100" is not a whole number`},
		{"hexadecimal number", "max-connections: 0x10\n", `max-connections: "0x10" is not a whole number`},
		{"separated number", "max-connections: 1_000\n", `max-connections: "1_000" is not a whole number`},
		{"large number", "max-connections: 99999999999999999999\n", `max-connections: "99999999999999999999" is not a whole number`},
		{"boolean for text", "broker-id: true\n", "broker-id: true is not a string in every YAML parser"},
		{"boolean of YAML 1.1 for text", "broker-id: Yes\n", "broker-id: Yes is not a string in every YAML parser"},
		{"octal number for text", "broker-id: 007\n", "broker-id: 007 is not a string in every YAML parser"},
		{"fraction for text", "broker-id: 1.10\n", "broker-id: 1.10 is not a string in every YAML parser"},
		{"date for text", "broker-id: 2026-01-02\n", "broker-id: 2026-01-02 is not a string in every YAML parser"},
		{"wrong size", "max-body-bytes: huge\n", `"huge" is not a size`},
		{"fraction for a size", "max-body-bytes: 1048576.5\n", "max-body-bytes: 1048576.5 is not a string"},
		{"decimal comma in a size", "max-body-bytes: 1,5MiB\n", `"1,5MiB" is not a size`},
		{"wrong duration", "maintain-every: soon\n", "maintain-every"},
		{"duration without a unit", "maintain-every: 10\n", "maintain-every: 10 needs a unit, such as 10s"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := load(t, tc.yaml)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error %v, want one with %q", err, tc.want)
			}
		})
	}
	if _, err := Load(pflag.NewFlagSet("", pflag.ContinueOnError), filepath.Join(t.TempDir(), "missing.yaml")); err == nil {
		t.Error("a missing file is no error")
	}
	_, err := load(t, "htpp: x\ndata:\nmax-connections: true\n")
	if err == nil || strings.Count(err.Error(), "configuration file") != 3 {
		t.Errorf("not every fault is told: %v", err)
	}
}

func TestFilesAreTakenAsTheyAreWritten(t *testing.T) {
	for yaml, change := range map[string]func(*Config){
		"# nothing\n":                      func(*Config) {},
		"---\n":                            func(*Config) {},
		"---\nbroker-id: 7\n...\n":         func(c *Config) { c.BrokerID = "7" },
		"broker-id: \"007\"\n":             func(c *Config) { c.BrokerID = "007" },
		"broker-id: 'yes'\n":               func(c *Config) { c.BrokerID = "yes" },
		"{\"max-connections\": 7}\n":       func(c *Config) { c.MaxConnections = 7 },
		"max-body-bytes: 1048576\n":        func(c *Config) { c.MaxBodyBytes = 1 << 20 },
		"broker-id: &a one\ndata: *a\n":    func(c *Config) { c.BrokerID, c.Data = "one", "one" },
		"data: /a b\nmaintain-every: 1m\n": func(c *Config) { c.Data, c.MaintainEvery = "/a b", time.Minute },
	} {
		want := Default()
		change(&want)
		if got, err := load(t, yaml); err != nil || got != want {
			t.Errorf("%q: got %+v, %v, want %+v", yaml, got, err, want)
		}
	}
}

func TestBadVariables(t *testing.T) {
	for _, value := range []string{"", "1.5", "true", "0x10", "1_0", "many"} {
		t.Setenv("WASMILL_MAX_CONNECTIONS", value)
		if got, err := load(t, ""); err == nil || !strings.Contains(err.Error(), "WASMILL_MAX_CONNECTIONS: ") {
			t.Errorf("%q is taken as %d, %v", value, got.MaxConnections, err)
		}
	}
	t.Setenv("WASMILL_MAX_CONNECTIONS", "010")
	if got, err := load(t, ""); err != nil || got.MaxConnections != 10 {
		t.Errorf("010 is taken as %d, %v", got.MaxConnections, err)
	}
}

func TestUnusedVariables(t *testing.T) {
	got := Unused([]string{"WASMILL_LOGLEVEL=debug", "WASMILL_LOG_LEVEL=debug", "WASMILL_CONFIG=x", "WASMILL_SERVER=x", "PATH=x", "WASMILL_A=1=2",
		"WASMILL_ADMIN_TOKEN=x", "WASMILL_JOIN_TOKEN=x", "WASMILL_CLIENT_CERT=x", "WASMILL_TO_TOKEN=x"})
	if want := []string{"WASMILL_A", "WASMILL_LOGLEVEL"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Every value must be reachable by a flag, and so by a variable and a key of the file; each flag sets a value of its own.
func TestEveryFieldHasItsFlag(t *testing.T) {
	fields := reflect.TypeFor[Config]()
	set := map[string]string{}
	for _, name := range keys() {
		c := Default()
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		c.flags(f)
		values := []string{"98765s", "98765"}
		switch f.Lookup(name).Value.Type() {
		case "bool":
			values = slices.Repeat([]string{strconv.FormatBool(f.Lookup(name).DefValue != "true")}, 2)
		case "duration": // an invalid value sets it to 0, which can be the default
			values[1] = values[0]
		}
		if err := errors.Join(f.Set(name, values[0]), f.Set(name, values[1])); err != nil && c == Default() {
			t.Errorf("--%s takes nothing: %v", name, err)
		}
		for i := range fields.NumField() {
			field := fields.Field(i).Name
			if reflect.ValueOf(c).Field(i).Interface() == reflect.ValueOf(Default()).Field(i).Interface() {
				continue
			}
			if other := set[field]; other != "" {
				t.Errorf("--%s and --%s both set %s", name, other, field)
			}
			set[field] = name
		}
	}
	if len(set) != fields.NumField() {
		t.Errorf("flags set %d of %d fields: %v", len(set), fields.NumField(), set)
	}
}

// The memory of all requests admits a largest body and a largest fetch.
func TestLimitsFitIntoTheMemoryOfRequests(t *testing.T) {
	for _, tc := range []struct {
		args  []string
		fetch Bytes  // what a fetch may ask for
		fault string // in its place
	}{
		{nil, 16 << 20, ""},
		{[]string{"--max-fetch-bytes", "128MiB"}, 128 << 20, ""},
		{[]string{"--max-fetch-bytes", "129MiB"}, 0, "max-fetch-bytes: 129MiB is more than a quarter of max-in-flight-bytes, 128MiB, the share for responses; lower it, or raise max-in-flight-bytes to 516MiB"},
		{[]string{"--max-fetch-bytes", "512MiB", "--max-in-flight-bytes", "2GiB"}, 512 << 20, ""},
		{[]string{"--max-in-flight-bytes", "4MiB", "--max-body-bytes", "1MiB", "--max-module-bytes", "1MiB"}, 1 << 20, ""},
		{[]string{"--max-in-flight-bytes", "128MiB", "--max-fetch-bytes", "16MiB"}, 16 << 20, ""},
		{[]string{"--max-in-flight-bytes", "127MiB"}, 0, "max-in-flight-bytes: 127MiB must be at least 128MiB: half of it is for bodies, and the largest, 64MiB, needs 64MiB"},
		{[]string{"--max-module-bytes", "33MiB", "--max-in-flight-bytes", "127MiB"}, 0, "the largest, 33MiB, needs 64MiB"},
	} {
		got, err := load(t, "", tc.args...)
		switch {
		case tc.fault == "" && (err != nil || got.MaxFetchBytes != tc.fetch):
			t.Errorf("%v: a fetch may ask for %v instead of %v, %v", tc.args, got.MaxFetchBytes, tc.fetch, err)
		case tc.fault != "" && (err == nil || !strings.Contains(err.Error(), tc.fault)):
			t.Errorf("%v: error %v, want one with %q", tc.args, err, tc.fault)
		}
	}
}

func TestBytes(t *testing.T) {
	for text, want := range map[string]Bytes{"0": 0, "1048576": 1 << 20, "64MiB": 64 << 20, "1.5MiB": 3 << 19, "1 KB": 1000, "3GiB": 3 << 30} {
		var b Bytes
		if err := b.Set(text); err != nil || b != want {
			t.Errorf("%q: %d, %v; want %d", text, b, err, want)
		}
		var again Bytes
		if err := again.Set(b.String()); err != nil || again != b {
			t.Errorf("%q does not read back: %d, %v", b.String(), again, err)
		}
	}
	for _, text := range []string{"", "x", "-1", "1,5MiB", "99999999EiB"} {
		var b Bytes
		if err := b.Set(text); err == nil {
			t.Errorf("%q is taken as %d", text, b)
		}
	}
}

// Lists may be given with commas, or by a flag that is repeated.
func TestLists(t *testing.T) {
	got, err := load(t, "cors-origin: https://a.example, http://localhost:3000\n", "--allowed-host", "a.example", "--allowed-host", "b.example",
		"--advertise", "https://c.example:1")
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"https://a.example", "http://localhost:3000"}; !slices.Equal(got.Origins(), want) {
		t.Errorf("origins %q, want %q", got.Origins(), want)
	}
	if want := []string{"a.example", "b.example", "127.0.0.1", "c.example"}; !slices.Equal(got.Hosts()[:4], want) {
		t.Errorf("hosts %q, want %q first", got.Hosts(), want)
	}
}

func TestFaultsHideCredentials(t *testing.T) {
	c := Default()
	c.OTLPEndpoint, c.Advertise, c.Join = "htp://u:secret@host", "http://u:secret@host", "u:secret@host,u:secret@host:1"
	if err := c.Validate(); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}
