package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
)

// kafkaListeners are the broker's ports for Kafka clients. One server serves them all, so they share its limits.
type kafkaListeners struct {
	ports  []kafkaPort      // the default listener first, if there is one
	server *kafkaapi.Server // nil until it serves
}

// kafkaPort is an open listener. The default listener has no name. Advertise is always set.
type kafkaPort struct {
	config.KafkaListener
	ln net.Listener
}

// listenKafka takes the configured addresses. An unavailable default address is skipped, so that it cannot keep a broker
// from starting.
func listenKafka(cfg config.Config, logger *slog.Logger) (*kafkaListeners, error) {
	k := &kafkaListeners{}
	for _, l := range cfg.KafkaListeners() { // first, because one may have the default address
		p, err := openKafkaPort(cfg, l)
		if err != nil {
			k.close()
			return nil, exit.Hinted(fmt.Errorf("open the Kafka listener %s: %w", l.Name, err),
				"Choose a free address of this machine with the key listen of --kafka-listener.")
		}
		logger.Info("listening for Kafka clients", "listener", l.Name, "kafka", p.ln.Addr().String(), "bootstrap", p.Advertise)
		k.ports = append(k.ports, p)
	}
	address, optional := cfg.KafkaAddress()
	if address == "" {
		return k, nil
	}
	switch p, err := openKafkaPort(cfg, config.KafkaListener{Listen: address, Advertise: cfg.AdvertiseKafka}); {
	case err != nil && optional:
		logger.Warn("not serving Kafka clients because the default address is unavailable; set --kafka to another "+
			"address or to off", "error", err)
	case err != nil:
		k.close()
		return nil, exit.Hinted(fmt.Errorf("open the Kafka listener: %w", err),
			"Choose a free address of this machine with --kafka, or disable the listener with --kafka off.")
	default:
		logger.Info("listening for Kafka clients", "kafka", p.ln.Addr().String(), "bootstrap", p.Advertise)
		k.ports = append([]kafkaPort{p}, k.ports...)
	}
	return k, nil
}

func openKafkaPort(cfg config.Config, l config.KafkaListener) (kafkaPort, error) {
	ln, err := net.Listen("tcp", l.Listen)
	if err == nil && l.Advertise == "" {
		l.Advertise = cfg.AdvertisedKafka(ln.Addr().(*net.TCPAddr))
	}
	return kafkaPort{l, ln}, err
}

// advertised returns the address of the default listener, or "", and those of the others by name.
func (k *kafkaListeners) advertised() (address string, named map[string]string) {
	named = map[string]string{}
	for _, p := range k.ports {
		if p.Name == "" {
			address = p.Advertise
		} else {
			named[p.Name] = p.Advertise
		}
	}
	return address, named
}

// readyFields returns the listeners' part of the ready line. Each field begins with a space.
func (k *kafkaListeners) readyFields() (fields string) {
	for _, p := range k.ports {
		key := "kafka"
		if p.Name != "" {
			key += "." + p.Name
		}
		fields += " " + key + "=" + p.Advertise
	}
	return fields
}

// start serves a broker, and sends to served why that has ended, once for each port.
func (k *kafkaListeners) start(b *broker.Broker, o kafkaapi.Options, sec *security, served chan<- error) {
	if len(k.ports) == 0 {
		return
	}
	k.server = kafkaapi.New(b, o)
	for _, p := range k.ports {
		go func() { served <- k.server.ServeListener(p.ln, sec.kafka(p.KafkaListener)) }()
	}
}

func (k *kafkaListeners) stopFollowerFetching(ctx context.Context, timeout time.Duration) {
	if k.server != nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		k.server.StopFollowerFetching(ctx)
	}
}

func (k *kafkaListeners) shutdown(ctx context.Context) error {
	if k.server == nil {
		return nil
	}
	return k.server.Shutdown(ctx)
}

func (k *kafkaListeners) close() {
	for _, p := range k.ports {
		_ = p.ln.Close() // the server has closed it, unless the start failed
	}
}
