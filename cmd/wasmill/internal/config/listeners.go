package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
)

// KafkaListener is a named Kafka listener. A field is empty if its key was not given.
type KafkaListener struct {
	Name, Listen, Advertise      string
	TLS                          string // tlsOn or tlsOff; see Config.KafkaTLS
	TLSCert, TLSKey, TLSClientCA string // files
	Auth                         string // see Methods
}

// The values of KafkaListener.TLS.
const (
	tlsOn  = "on"
	tlsOff = "off"
)

// fields declares the keys of a listener.
func (l *KafkaListener) fields() map[string]*string {
	return map[string]*string{
		"name": &l.Name, "listen": &l.Listen, "advertise": &l.Advertise, "tls": &l.TLS,
		"tls-cert": &l.TLSCert, "tls-key": &l.TLSKey, "tls-client-ca": &l.TLSClientCA, "auth": &l.Auth,
	}
}

// Methods returns the authentication methods that the listener accepts, or nil for all.
func (l KafkaListener) Methods() []string {
	if l.Auth == "" {
		return nil
	}
	return strings.Split(strings.ToLower(l.Auth), "+")
}

// HasTLSFiles reports whether the listener has its own certificate or client CA.
func (l KafkaListener) HasTLSFiles() bool { return l.TLSCert+l.TLSKey+l.TLSClientCA != "" }

// KafkaTLS reports whether a listener accepts TLS and whether it accepts plaintext. Without TLS keys, it follows the
// default listener.
func (c Config) KafkaTLS(l KafkaListener) (secured, plaintext bool) {
	switch {
	case l.TLS == tlsOff:
		return false, true
	case l.TLS == tlsOn, l.HasTLSFiles():
		return true, false
	}
	return c.TLSCert != "", c.PlaintextHTTP()
}

// listeners is the text of --kafka-listener: listeners separated by semicolons, each with KEY=VALUE pairs separated by
// commas. The flag may be given several times.
type listeners string

// Set, String and Type make it a flag.
func (l *listeners) Set(s string) error {
	if *l != "" {
		s = string(*l) + ";" + s
	}
	*l = listeners(s)
	return nil
}

func (l *listeners) String() string { return string(*l) }

// Type is what help shows in the place of a value.
func (l *listeners) Type() string { return "listener" }

// listenersText converts a YAML list of mappings to the text of the flag.
func listenersText(n *yaml.Node) (string, error) {
	var all []string
	for i, element := range n.Content {
		if element.Kind != yaml.MappingNode || len(element.Content) == 0 {
			return "", fmt.Errorf("element %d must be a mapping with the keys name and listen", i+1)
		}
		var pairs []string
		for pair := range slices.Chunk(element.Content, 2) {
			key, kind := pair[0].Value, "string"
			switch key {
			case "tls":
				kind = "mode"
			case "auth":
				kind = "list"
			}
			value, err := scalarText(pair[1], kind)
			if kind == "list" {
				value = strings.ReplaceAll(value, ",", "+")
			}
			if err == nil && strings.ContainsAny(key+value, ",;") {
				err = errors.New("must not contain a comma or a semicolon")
			}
			if err != nil {
				return "", fmt.Errorf("element %d: %s: %w", i+1, key, err)
			}
			pairs = append(pairs, key+"="+value)
		}
		all = append(all, strings.Join(pairs, ","))
	}
	return strings.Join(all, ";"), nil
}

// KafkaListeners returns the named listeners of a valid configuration.
func (c Config) KafkaListeners() []KafkaListener {
	all, _ := parseListeners(c.KafkaListener) // Validate reports the error
	return all
}

func parseListeners(text string) (all []KafkaListener, _ error) {
	for spec := range strings.SplitSeq(text, ";") {
		if strings.TrimSpace(spec) == "" {
			continue
		}
		var l KafkaListener
		fields := l.fields()
		for pair := range strings.SplitSeq(spec, ",") {
			key, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			switch field := fields[key]; {
			case field == nil:
				return nil, fmt.Errorf("unknown key %q; use KEY=VALUE,... with the keys %s", withoutUser(key),
					strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
			case *field != "":
				return nil, fmt.Errorf("%s is set twice; repeat the flag for another listener, or separate listeners with a semicolon", key)
			case value == "":
				return nil, fmt.Errorf("%s has no value; give one, or remove the key", key)
			default:
				*field = value
			}
		}
		if l.TLS != "" {
			_ = (*mode)(&l.TLS).Set(l.TLS) // reads true and false as on and off, and never fails
		}
		all = append(all, l)
	}
	return all, nil
}

var listenerName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,31}$`)

func (c Config) validateListeners(fault func(name, format string, args ...any)) {
	all, err := parseListeners(c.KafkaListener)
	if err != nil {
		fault("kafka-listener", "%v", err)
	}
	used := map[[2]string]bool{{"listen", c.Kafka}: true}
	for _, l := range all {
		// Kafka clients know the default listener as CLIENT.
		if !listenerName.MatchString(l.Name) || l.Name == "default" || l.Name == "client" {
			fault("kafka-listener", "name %q must be 1 to 32 lowercase letters, digits and hyphens, begin with a letter, "+
				"and not be default or client", l.Name)
			continue
		}
		refuse := func(format string, args ...any) { fault("kafka-listener "+l.Name, format, args...) }
		if err := checkAddress(l.Listen); err != nil {
			refuse("listen: %v; use HOST:PORT such as 0.0.0.0:9094", err)
		}
		// Kubernetes leaves $(NAME) in place if the variable is not defined.
		if l.Advertise != "" && (!isConnectable(l.Advertise) || strings.ContainsAny(l.Advertise, "$()/@ ")) {
			refuse("advertise: %q is not an address that clients can connect to; use HOST:PORT such as kafka-1.example.com:9094",
				withoutUser(l.Advertise))
		}
		// As in Kafka, a listener that serves only for bootstrapping may advertise the address of another.
		for _, unique := range [][2]string{{"name", l.Name}, {"listen", l.Listen}} {
			if value := unique[1]; used[unique] && value != "" && !strings.HasSuffix(value, ":0") {
				refuse("%s: another listener also has %q", unique[0], withoutUser(value))
			}
			used[unique] = true
		}
		c.validateListenerTLS(l, refuse)
		c.validateListenerAuth(l, refuse)
	}
}

func (c Config) validateListenerTLS(l KafkaListener, refuse func(format string, args ...any)) {
	switch secured, _ := c.KafkaTLS(l); {
	case l.TLS != "" && l.TLS != tlsOn && l.TLS != tlsOff:
		refuse("tls: %q is not on or off", l.TLS)
	case !secured && l.HasTLSFiles():
		refuse("tls=off cannot be combined with tls-cert, tls-key or tls-client-ca")
	case !secured && c.TLSRequireClientCert:
		refuse("tls=off would bypass tls-require-client-cert; remove one of them")
	case (l.TLSCert == "") != (l.TLSKey == ""):
		refuse("tls-cert and tls-key must be set together")
	case secured && l.TLSCert == "" && c.TLSCert == "":
		refuse("TLS needs a certificate; set tls-cert and tls-key for the listener or for the broker")
	}
	for _, f := range [][2]string{{"tls-cert", l.TLSCert}, {"tls-key", l.TLSKey}, {"tls-client-ca", l.TLSClientCA}} {
		if _, err := os.Stat(f[1]); f[1] != "" && err != nil {
			refuse("%s: %q is not a readable file", f[0], f[1])
		}
	}
}

func (c Config) validateListenerAuth(l KafkaListener, refuse func(format string, args ...any)) {
	if l.Auth != "" && c.Auth == api.AuthOff {
		refuse("auth has no effect while the broker's authentication is off; set --auth")
	}
	secured, _ := c.KafkaTLS(l)
	host, _, _ := net.SplitHostPort(l.Listen)
	for _, method := range l.Methods() {
		switch {
		case !slices.Contains(kafkaapi.AuthMethods(), method):
			refuse("auth: %q is not one of %s; join several with +", method, strings.Join(kafkaapi.AuthMethods(), ", "))
		case method == "certificate" && (!secured || l.TLSClientCA+c.TLSClientCA == ""):
			refuse("auth: certificate needs TLS and tls-client-ca")
		case method == "plain" && !secured && !isLoopback(host):
			refuse("auth: plain needs TLS or a loopback address; use SCRAM instead")
		}
	}
}
