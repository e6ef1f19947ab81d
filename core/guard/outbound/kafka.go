package outbound

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
)

// CheckKafka validates the connection settings of a definition.
func CheckKafka(c api.KafkaConnection) error {
	if err := settings.Check(c); err != nil {
		return err
	}
	for n, address := range c.Brokers {
		if _, _, err := splitAddress(address); err != nil {
			return errcode.From(err).Reword("broker %d: %s", n+1, errcode.From(err).Detail)
		}
	}
	return cmp.Or(checkSASL(c.SASL), CheckTLS(c.TLS))
}

// KafkaOptions configure a franz-go client. The allow list also applies to the brokers that the cluster advertises.
// It is not a method, because every package that reaches a Dialer would then compile franz-go's generic types again.
func KafkaOptions(d *Dialer, c api.KafkaConnection, s Secrets, identity AWSIdentity) ([]kgo.Opt, error) {
	if err := CheckKafka(c); err != nil {
		return nil, err
	}
	config, err := TLSConfig(c.TLS, s)
	if err != nil {
		return nil, err
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return d.dialTLS(ctx, address, config) }),
	}
	if c.SASL != nil {
		mechanism, err := mechanismOf(d, c, s, identity)
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.SASL(mechanism))
		if hook, ok := mechanism.(kgo.HookBrokerConnect); ok {
			options = append(options, kgo.WithHooks(hook))
		}
	}
	return options, nil
}

// dialTLS is DialContext followed by a handshake, unless config is nil.
func (d *Dialer) dialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil || config == nil {
		return conn, err
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // DialContext has parsed it
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // the handshake's error says more
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, WithTLSRemedy(err))
	}
	return secured, nil
}

// ErrNoResponse is the error of a KafkaCall that has outlasted its context.
var ErrNoResponse = errors.New("no response in time")

// KafkaCall runs a call of a franz-go client, and returns when ctx ends. The client itself ignores ctx while it waits for
// the handshake of a silent peer. An abandoned call ends with that handshake, or when the client is closed.
func KafkaCall[T any](ctx context.Context, call func() (T, error)) (none T, _ error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ErrNoResponse
	}
}
