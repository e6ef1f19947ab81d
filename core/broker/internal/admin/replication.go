package admin

import (
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// MinReplication is the lowest replication factor that a topic may be given. Zero allows any.
type MinReplication int16

// Default is the replication factor of topics that are created without one.
func (m MinReplication) Default(image *metadata.Image) int16 {
	return max(DefaultReplication(image), int16(m))
}

// Internal returns the replication factor that an internal topic should have, and whether it has another. The topic
// grows with the cluster. It exceeds the cluster after a restore or a recovery, and then shrinks.
func (m MinReplication) Internal(image *metadata.Image, topic string) (wanted int16, differs bool) {
	t := image.Topic(topic)
	if t == nil {
		return 0, false
	}
	wanted = min(max(m.Default(image), t.Replication), Accepting(image))
	return wanted, wanted != t.Replication
}

// Check refuses a command that creates a topic below the minimum, or sets its replication factor below it.
func (m MinReplication) Check(image *metadata.Image, command metadata.Command) error {
	switch c := command.(type) {
	case metadata.CreateTopic:
		brokers := Accepting(image)
		if image.Topic(c.Name) != nil {
			return nil // the command reports that it exists
		}
		if brokers >= int16(m) {
			return m.checkFactor(c.Name, max(c.Replication, 1))
		}
		code := errcode.InvalidReplicationFactor
		if catalog.KeptIn(c.Name) != "" {
			code = errcode.CoordinatorNotAvailable // clients wait for a cluster that is still forming
		}
		return errcode.New(code, "topic %s needs %d replicas (--min-replication), but the number of brokers that accept "+
			"replicas is %d; add brokers, then retry", c.Name, m, brokers).With("brokers", int(brokers))
	case metadata.AlterTopic:
		if t := image.Topic(c.Name); t != nil && c.Replication != 0 && c.Replication != t.Replication {
			return m.checkFactor(c.Name, c.Replication)
		}
	}
	return nil
}

func (m MinReplication) checkFactor(topic string, replication int16) error {
	if replication >= int16(m) || m <= 1 {
		return nil
	}
	return errcode.New(errcode.InvalidReplicationFactor,
		"topic %s: replication factor %d is below the minimum (--min-replication); use at least %d", topic, replication, m)
}

// CheckLeaving refuses to drain or remove a broker if fewer brokers than the minimum would accept replicas.
func (m MinReplication) CheckLeaving(image *metadata.Image, id string) error {
	left := Accepting(image) - 1
	if b := image.Broker(id); b == nil || b.Draining || m <= 1 || left >= int16(m) {
		return nil
	}
	return errcode.New(errcode.BrokerInUse, "broker %s is needed: the minimum replication factor is %d, and %d other "+
		"brokers accept replicas; add a broker, or lower --min-replication", id, m, left)
}

// Accepting returns the number of brokers that accept new replicas. A standalone broker is not registered, but counts.
func Accepting(image *metadata.Image) (brokers int16) {
	for _, b := range image.Brokers() {
		if !b.Draining {
			brokers++
		}
	}
	return max(brokers, 1)
}
