package telemetry

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"go.opentelemetry.io/otel/sdk/resource"
	semconv "go.opentelemetry.io/otel/semconv/v1.37.0"
)

// newResource describes the broker. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the service name. The
// version and the instance id are always the broker's.
func newResource(o Options) (*resource.Resource, error) {
	res, err := resource.New(context.Background(),
		resource.WithAttributes(semconv.ServiceName("wasmill")),
		resource.WithFromEnv(),
		resource.WithAttributes(semconv.ServiceVersion(o.Version), semconv.ServiceInstanceID(o.BrokerID)))
	if errors.Is(err, resource.ErrPartialResource) {
		o.Logger.Warn("ignoring malformed entries in OTEL_RESOURCE_ATTRIBUTES", "error", err)
		return res, nil
	}
	return res, err
}

// signal is a kind of telemetry, as OTLP paths name it.
type signal string

const (
	metricsSignal signal = "metrics"
	tracesSignal  signal = "traces"
)

// variable returns the value of a standard variable, with the signal's name in place of the asterisk.
func (s signal) variable(pattern string) string {
	return strings.TrimSpace(os.Getenv(strings.Replace(pattern, "*", strings.ToUpper(string(s)), 1)))
}

// setting returns an OTLP exporter setting for this signal, or else the one for all signals.
func (s signal) setting(name string) string {
	return cmp.Or(s.variable("OTEL_EXPORTER_OTLP_*_"+name), s.variable("OTEL_EXPORTER_OTLP_"+name))
}

// collectorTarget is where one signal is exported.
type collectorTarget struct {
	url     string            // without credentials, so it can be logged
	headers map[string]string // nil unless the URL had credentials
}

// target returns nil if the signal is not exported. An unusable variable causes only a warning: the environment is
// often shared with other programs.
func (s signal) target(o Options) (*collectorTarget, error) {
	if strings.EqualFold(s.variable("OTEL_SDK_DISABLED"), "true") ||
		strings.EqualFold(s.variable("OTEL_*_EXPORTER"), "none") {
		return nil, nil
	}
	path := "/v1/" + string(s)
	if o.OTLPEndpoint != "" {
		return s.parseTarget(o, o.OTLPEndpoint, path)
	}
	endpoint := s.setting("ENDPOINT")
	if endpoint == "" {
		return nil, nil
	}
	if s.variable("OTEL_EXPORTER_OTLP_*_ENDPOINT") != "" {
		path = "" // a signal's own endpoint is used as given
	}
	target, err := s.parseTarget(o, endpoint, path)
	if s.setting("PROTOCOL") == "grpc" {
		target, err = nil, errors.New("OTLP over gRPC is not supported; use http/protobuf")
	}
	if err != nil {
		o.Logger.Warn("ignoring the OTLP endpoint in the environment", "signal", string(s), "error", err)
	}
	return target, nil
}

func (s signal) parseTarget(o Options, endpoint, path string) (*collectorTarget, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		if at := strings.LastIndex(endpoint, "@"); at >= 0 {
			endpoint = "..." + endpoint[at:] // hide the credentials
		}
		return nil, fmt.Errorf("OTLP endpoint %q is not a URL such as http://127.0.0.1:4318", endpoint)
	}
	if path != "" {
		u.Path = strings.TrimSuffix(u.Path, "/") + path
	}
	target := &collectorTarget{url: (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: cmp.Or(u.Path, "/")}).String()}
	switch {
	case u.User == nil:
	case s.setting("HEADERS") != "":
		o.Logger.Warn("ignoring the credentials in the OTLP endpoint because OTEL_EXPORTER_OTLP_HEADERS is set")
	default:
		password, _ := u.User.Password()
		credentials := base64.StdEncoding.EncodeToString([]byte(u.User.Username() + ":" + password))
		target.headers = map[string]string{"Authorization": "Basic " + credentials}
	}
	return target, nil
}
