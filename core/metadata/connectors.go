package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// connectorKinds are the values of Connector.Kind, and the resource types of their ACLs.
var connectorKinds = []string{"link", "sink", "source"}

// Connector exchanges records with another system: a link, a sink or a source. It needs ConnectorVersion.
type Connector struct {
	ID      uint64 `json:"id"` // never reused
	Kind    string `json:"kind"`
	Name    string `json:"name"` // unique within the kind
	Version uint64 `json:"version"`
	// Spec is a compact JSON object that only the kind interprets. It contains no credentials.
	Spec json.RawMessage `json:"spec"`
	// Setup is what the kind determined when the connector was created, such as its first offsets. It never changes.
	Setup []byte `json:"setup,omitempty"`
	// Reads, Writes and Secrets are sorted. What they name cannot be deleted.
	Reads   []string `json:"reads,omitempty"`  // topics and views
	Writes  []string `json:"writes,omitempty"` // topics
	Secrets []string `json:"secrets,omitempty"`
	Creator Creator  `json:"creator"`
	Paused  bool     `json:"paused,omitempty"`
	// Halted is why the cluster has paused the connector; empty if it has not.
	Halted string `json:"halted,omitempty"`
	// Promoted has the sorted names of a link's topics that were promoted and then deleted. It needs DeliveryVersion.
	Promoted []string `json:"promoted,omitempty"`
	// Held means that a deployment has stopped the connector. It needs FlowVersion.
	Held bool `json:"held,omitempty"`
	// Resumed counts the requests to resume, including those for a connector that was not paused.
	Resumed   int64     `json:"resumed,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at"`
	// AcknowledgedAt is the UpdatedAt from before the versions that were stored since the last pause or resume; zero if there
	// are none. It needs FlowVersion.
	AcknowledgedAt time.Time `json:"acknowledged_at,omitzero"`
	// Skips are the latest records that users have skipped, oldest first. They need DeliveryVersion.
	Skips []SinkSkip `json:"skips,omitempty"`
}

// SinkSkip names a record that a sink gives up at its next failure.
type SinkSkip struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// Creator is the caller that stored the current version of a connector, which runs with its permissions.
type Creator struct {
	Principal string   `json:"principal"`
	Groups    []string `json:"groups,omitempty"` // as they were at that time
	Former    string   `json:"former,omitempty"` // an inexact principal of a certificate, whose denials apply
	// Deleted means that the user was deleted. A later user of the same name is not the creator.
	Deleted bool `json:"deleted,omitempty"`
}

// String is such as "sink billing".
func (c *Connector) String() string { return c.Kind + " " + c.Name }

// Connectors answers questions about the connectors of an image.
type Connectors struct{ Image *Image }

// Get returns a connector, or nil.
func (cs Connectors) Get(kind, name string) *Connector {
	return cs.Image.connectors.Get(counterKey(kind, name))
}

// ByID returns the connector with an id, or nil.
func (cs Connectors) ByID(id uint64) *Connector { return cs.Image.connectorsByID.Get(id) }

// List returns all connectors, by kind and name.
func (cs Connectors) List() []*Connector { return sorted(cs.Image.connectors) }

// Knew reports whether a connector with this id may ever have been created.
func (cs Connectors) Knew(id uint64) bool { return id <= cs.Image.lastConnector }

// halted returns a new image in which every connector that ran is halted for a reason.
func (cs Connectors) halted(reason string) *Image {
	next := *cs.Image
	for _, c := range cs.List() {
		if !c.Paused {
			halted := *c
			halted.Paused, halted.Halted = true, reason
			Connectors{&next}.put(&halted)
		}
	}
	return &next
}

// put changes the image, which must belong to the caller.
func (cs Connectors) put(c *Connector) {
	i := cs.Image
	i.connectors, i.connectorsByID = i.connectors.With(counterKey(c.Kind, c.Name), c), i.connectorsByID.With(c.ID, c)
}

// labels names the connectors that match.
func (cs Connectors) labels(match func(*Connector) bool) (labels []string) {
	for _, c := range cs.List() {
		if match(c) {
			labels = append(labels, c.String())
		}
	}
	return labels
}

// using names the connectors that read or write a topic or view.
func (cs Connectors) using(name string) []string {
	return cs.labels(func(c *Connector) bool { return slices.Contains(c.Reads, name) || slices.Contains(c.Writes, name) })
}

func (b *body) fillConnectors(i *Image) error {
	if b.AgreedVersion < ConnectorVersion && (len(b.Connectors) > 0 || b.LastConnectorID != 0) {
		return fmt.Errorf("there are connectors in format version %d", b.AgreedVersion)
	}
	byName, byID := map[string]*Connector{}, map[uint64]*Connector{}
	for n, c := range b.Connectors {
		if c == nil || byName[counterKey(c.Kind, c.Name)] != nil || byID[c.ID] != nil || c.ID > b.LastConnectorID {
			return fmt.Errorf("connector %d of the list appears twice or is out of bounds", n)
		}
		var err error
		if c.Spec, err = compactSpec(c.Spec); err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
		byName[counterKey(c.Kind, c.Name)], byID[c.ID] = c, c
	}
	i.connectors, i.connectorsByID, i.lastConnector = immutable.Of(byName), immutable.Of(byID), b.LastConnectorID
	return nil
}

// compactSpec returns a copy of a JSON object without insignificant space.
func compactSpec(spec json.RawMessage) (json.RawMessage, error) {
	var buf bytes.Buffer
	if err := json.Compact(&buf, spec); err != nil {
		return nil, err
	}
	if buf.Bytes()[0] != '{' || buf.Len() > maxSpecBytes {
		return nil, fmt.Errorf("the definition must be a JSON object of at most %d bytes", maxSpecBytes)
	}
	return buf.Bytes(), nil
}
