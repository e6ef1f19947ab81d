package config

import (
	"fmt"
	"net"
)

// checkExposure refuses a port beyond loopback. It applies if the operator has not chosen an authentication mode.
func (c Config) checkExposure() error {
	addresses := []string{c.HTTP, c.Kafka, c.Peer}
	for _, l := range c.KafkaListeners() {
		addresses = append(addresses, l.Listen)
	}
	for _, address := range addresses {
		if host, _, err := net.SplitHostPort(address); err == nil && !isLoopback(host) {
			return fmt.Errorf("auth: %s is not a loopback address, so other machines could read and change all data; "+
				"set --auth, or accept that with --auth=off (%s=off)", address, Variable("auth"))
		}
	}
	return nil
}
