package metadata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// Limits of connectors. They can only grow, because logs are replayed.
const (
	maxConnectors = 1000
	maxSpecBytes  = 256 << 10
)

// maxSinkSkips is how many skips a sink keeps. It cannot change, because logs are replayed.
const maxSinkSkips = 256

// PutConnector creates a connector or replaces its definition and its creator. It never resumes one.
type PutConnector struct {
	Kind     string          `json:"kind"`
	Name     string          `json:"name"`
	Spec     json.RawMessage `json:"spec"`
	Reads    []string        `json:"reads,omitempty"`
	Writes   []string        `json:"writes,omitempty"`
	Secrets  []string        `json:"secrets,omitempty"`
	Creator  Creator         `json:"creator"`
	Setup    []byte          `json:"setup,omitempty"`    // applies only to a new connector
	Paused   bool            `json:"paused,omitempty"`   // likewise
	Expected *uint64         `json:"expected,omitempty"` // as in SetPipeline
}

// AlterConnector pauses or resumes a connector.
type AlterConnector struct {
	Kind     string  `json:"kind"`
	Name     string  `json:"name"`
	Paused   bool    `json:"paused"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
	// Skip is added to the connector's skips. Paused is then ignored: only a pause by a user remains.
	Skip *SinkSkip `json:"skip,omitempty"`
}

// HaltConnector pauses a connector that cannot continue. It does nothing if the connector has been deleted, replaced,
// paused or resumed since the run began that found the reason.
type HaltConnector struct {
	ID      uint64 `json:"id"`
	Version uint64 `json:"version"`
	Resumed int64  `json:"resumed,omitempty"`
	Reason  string `json:"reason"`
}

// DeleteConnector deletes a connector.
type DeleteConnector struct {
	Kind     string  `json:"kind"`
	Name     string  `json:"name"`
	Expected *uint64 `json:"expected,omitempty"` // as in SetPipeline
}

func (PutConnector) kind() (string, int)    { return "put_connector", 1 }
func (HaltConnector) kind() (string, int)   { return "halt_connector", 1 }
func (DeleteConnector) kind() (string, int) { return "delete_connector", 1 }

func (c AlterConnector) kind() (string, int) {
	if c.Skip != nil {
		return "alter_connector", 2
	}
	return "alter_connector", 1
}

// Expect returns a connector or nil, or VERSION_CONFLICT if a version is expected and is not the current one.
func (cs Connectors) Expect(kind, name string, expected *uint64) (*Connector, error) {
	c, version := cs.Get(kind, name), uint64(0)
	if c != nil {
		version = c.Version
	}
	return c, expectVersion(clip(kind)+" "+clip(name), expected, version)
}

// Find is Expect for a connector that must exist.
func (cs Connectors) Find(kind, name string, expected *uint64) (*Connector, error) {
	c, err := cs.Expect(kind, name, expected)
	if err == nil && c == nil {
		err = errcode.New(errcode.NotFound, "there is no %s %q", clip(kind), clip(name))
	}
	return c, err
}

func (c PutConnector) apply(next *Image, at time.Time) (Result, error) {
	all := Connectors{next}
	if !slices.Contains(connectorKinds, c.Kind) {
		return Result{}, errcode.New(errcode.InvalidRequest, "the kind of a connector must be one of %v", connectorKinds)
	}
	old, err := all.Expect(c.Kind, c.Name, c.Expected)
	if err := cmp.Or(CheckName(errcode.InvalidRequest, c.Kind, c.Name), err, c.checkReferences(next)); err != nil {
		return Result{}, err
	}
	put := &Connector{
		Kind: c.Kind, Name: c.Name, Reads: sortedSet(c.Reads), Writes: sortedSet(c.Writes), Secrets: sortedSet(c.Secrets),
		Creator: c.Creator, Paused: c.Paused, CreatedAt: at, UpdatedAt: at,
	}
	put.Creator.Groups = sortedSet(c.Creator.Groups)
	if put.Spec, err = compactSpec(c.Spec); err != nil {
		return Result{}, errcode.New(errcode.InvalidRequest, "%s: %w", put, err)
	}
	switch {
	case old == nil && next.connectors.Len() >= maxConnectors:
		return Result{}, errcode.New(errcode.InvalidRequest, "the limit of %d links, sinks and sources is reached; delete some", maxConnectors)
	case old == nil:
		// Successor leaves no gap below ConnectorVersion, although the lost changes may have raised the version.
		next.lastConnector = max(next.lastConnector, Lineage{next}.skipped(successorIDGap)) + 1
		put.ID, put.Setup = next.lastConnector, bytes.Clone(c.Setup)
	case old.sameDefinition(put):
		return Result{Connector: old}, nil
	default:
		put.ID, put.Setup, put.CreatedAt, put.Promoted = old.ID, old.Setup, old.CreatedAt, old.Promoted
		put.Paused, put.Halted, put.Resumed, put.Skips = old.Paused, old.Halted, old.Resumed, old.Skips
		if next.AgreedVersion() >= FlowVersion {
			put.AcknowledgedAt = cmp.Or(old.AcknowledgedAt, old.UpdatedAt)
		}
	}
	put.Version = next.count(c.Kind, c.Name)
	all.put(put)
	return Result{Changed: true, Created: old == nil, Connector: put}, nil
}

func (c PutConnector) checkReferences(i *Image) error {
	for _, name := range c.Reads {
		if i.topics.Get(name) == nil && i.views.Get(name) == nil {
			return errcode.New(errcode.UnknownTopicOrPartition, "there is no topic or view %q: create it first", clip(name))
		}
	}
	for _, name := range c.Writes {
		if err := writable(i.mustTopic(name)); err != nil {
			return err
		}
	}
	for _, name := range c.Secrets {
		if i.Access().Secret(name) == nil {
			return MissingSecret(errcode.InvalidRequest, "a setting")
		}
	}
	return nil
}

func (c *Connector) sameDefinition(other *Connector) bool {
	a, b := c.Creator, other.Creator
	return bytes.Equal(c.Spec, other.Spec) && slices.Equal(c.Reads, other.Reads) && slices.Equal(c.Writes, other.Writes) &&
		slices.Equal(c.Secrets, other.Secrets) &&
		a.Principal == b.Principal && slices.Equal(a.Groups, b.Groups) && a.Former == b.Former && a.Deleted == b.Deleted
}

// sortedSet returns a sorted copy without duplicates; nil for an empty list.
func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (c AlterConnector) apply(next *Image, at time.Time) (Result, error) {
	old, err := Connectors{next}.Find(c.Kind, c.Name, c.Expected)
	if err != nil {
		return Result{}, err
	}
	if c.Skip != nil {
		changed := old.withSkip(*c.Skip, at)
		Connectors{next}.put(changed)
		return Result{Changed: true, Connector: changed}, nil
	}
	if c.Paused && old.Paused && old.Halted == "" {
		return Result{Connector: old}, nil
	}
	changed := *old
	changed.Paused, changed.Halted, changed.UpdatedAt, changed.AcknowledgedAt = c.Paused, "", at, time.Time{}
	if !c.Paused {
		changed.Resumed++
	}
	Connectors{next}.put(&changed)
	return Result{Changed: true, Connector: &changed}, nil
}

// withSkip counts as a resume, which restarts the sink and voids a halt that is still being proposed.
func (c *Connector) withSkip(skip SinkSkip, at time.Time) *Connector {
	changed := *c
	changed.Skips = slices.Concat(c.Skips[max(len(c.Skips)+1-maxSinkSkips, 0):], []SinkSkip{skip})
	changed.Paused, changed.Halted = c.Paused && c.Halted == "", ""
	changed.UpdatedAt, changed.AcknowledgedAt = at, cmp.Or(c.AcknowledgedAt, c.UpdatedAt)
	changed.Resumed++
	return &changed
}

func (c HaltConnector) apply(next *Image, at time.Time) (Result, error) {
	old := Connectors{next}.ByID(c.ID)
	if old == nil || old.Version != c.Version || old.Resumed != c.Resumed || old.Paused {
		return Result{}, nil
	}
	halted := *old
	halted.Paused, halted.Halted, halted.UpdatedAt = true, c.Reason, at
	Connectors{next}.put(&halted)
	return Result{Changed: true, Connector: &halted}, nil
}

func (c DeleteConnector) apply(next *Image, _ time.Time) (Result, error) {
	old, err := Connectors{next}.Find(c.Kind, c.Name, c.Expected)
	if err == nil {
		err = Connectors{next}.refuseFilling(old)
	}
	if err != nil {
		return Result{}, err
	}
	next.connectors, next.connectorsByID = next.connectors.Without(counterKey(c.Kind, c.Name)), next.connectorsByID.Without(old.ID)
	return Result{Changed: true, Connector: old}, nil
}

// orphan halts the connectors of a deleted user. The ACLs of all users, or of a later user of that name, could
// otherwise keep them running.
func (cs Connectors) orphan(principal string, at time.Time) {
	for _, c := range cs.List() {
		if c.Creator.Principal == principal && !c.Creator.Deleted {
			orphaned := *c
			orphaned.Creator.Deleted, orphaned.Paused, orphaned.UpdatedAt = true, true, at
			orphaned.Halted = cmp.Or(c.Halted, "its creator "+principal+" was deleted; store it again as another principal, then resume it")
			cs.put(&orphaned)
		}
	}
}

// namesConnectors reports whether the ACL needs ConnectorVersion.
func (a ACL) namesConnectors() bool { return slices.Contains(connectorKinds, a.ResourceType) }
