package resource

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// connector is the part that links, sinks and sources share. The broker validates their definitions and fills in the
// defaults.
type connector struct {
	Name   string `json:"name" manifest:"required"`
	Paused bool   `json:"paused,omitempty"`

	kind string
	spec any // points to the definition in the entry

	stored *api.AnyConnector // of a live connector
	// redefines means that Put stores the definition, and does not only pause or resume.
	redefines bool
}

// connectorEntry is an entry that embeds a connector.
type connectorEntry interface {
	Resource
	// bind completes the connector and returns it.
	bind() *connector
}

func listConnectors[T any, P interface {
	*T
	connectorEntry
}](ctx context.Context, c *Cluster) (list []Resource, err error) {
	all, err := P(new(T)).bind().client(c).List(ctx)
	if client.IsCode(err, errcode.NotFound) { // the broker predates connectors
		return nil, nil
	}
	for _, found := range all {
		if found.Spec == nil {
			list = append(list, Unreadable{name: found.Name})
			continue
		}
		entry := P(new(T))
		live := entry.bind()
		live.Name, live.Paused, live.stored = found.Name, found.State == api.ConnectorPaused, &found
		if err := json.Unmarshal(*found.Spec, live.spec); err != nil {
			return nil, err
		}
		list = append(list, entry)
	}
	return list, err
}

func (c *connector) client(cluster *Cluster) client.AnyConnectors {
	return client.AnyConnectors{Client: cluster.Client, Kind: api.ConnectorKind(c.kind)}
}

func (c *connector) definition() json.RawMessage {
	text, _ := json.Marshal(c.spec) // the definitions can always be converted
	return text
}

// Key implements Resource.
func (c *connector) Key() string { return c.Name }

func (c *connector) load(r *Report) { r.checkName("name", c.kind, c.Name) }

// Plan implements Resource.
func (c *connector) Plan(ctx context.Context, p *Planning) error {
	valid, err := c.client(p.Cluster).Validate(ctx, c.Name, c.definition())
	if p.Cluster.Temporary && client.IsCode(err, errcode.OutboundNotAllowed) { // only a real cluster has an allow list
		err = nil
	}
	if err != nil {
		return err
	}
	p.require("alter", c.kind, c.Name)
	if c.redefines = p.Live == nil; !c.redefines {
		live := p.Live.(connectorEntry).bind()
		p.compare("", live.stored.Spec, valid)
		c.redefines = len(p.Differences) > 0
		if promoted, err := live.promoted(ctx, p.Cluster); err != nil {
			return err
		} else if promoted && !c.Paused {
			c.Paused = true
			p.notef("it was promoted and stays paused; declare its topics and remove it, or run 'wasmill link resume %s'", c.Name)
		}
		p.compare("paused", live.Paused, c.Paused)
		if live.stored.State == api.ConnectorHalted && !c.Paused {
			p.notef("it stays halted: %s; to continue, run 'wasmill %s resume %s'", live.stored.LastError, c.kind, c.Name)
		}
	}
	if !c.redefines {
		return nil
	}
	for _, need := range c.needs() {
		ref, _, err := p.Resolve(ctx, need)
		switch {
		case err != nil:
			return err
		case need.Kind == KindSecret || need.OrKind == KindView:
			p.require("read", ref.Kind, ref.Name)
		case need.Kind == KindTopic:
			p.require("write", KindTopic, ref.Name)
		}
	}
	return nil
}

// Put implements Resource. It never resumes a halted connector, whose original may still run after a restore.
func (c *connector) Put(ctx context.Context, cluster *Cluster, live Resource) (err error) {
	var old connector
	var version uint64
	if live != nil {
		old = *live.(connectorEntry).bind()
		version = old.stored.Version
	}
	change := api.DeploymentChange{Kind: c.kind, Name: c.Name, Version: &version}
	if c.redefines {
		change.Connector = new(c.definition())
	}
	if c.Paused != old.Paused {
		change.Paused = &c.Paused
	}
	if cluster.collects(change) {
		return nil
	}
	connectors := c.client(cluster)
	if live == nil && c.Paused {
		_, err = connectors.CreatePaused(ctx, c.Name, c.definition())
		return err
	}
	if c.Paused && !old.Paused {
		_, err = connectors.Pause(ctx, c.Name)
	}
	if c.redefines && err == nil {
		var stored *api.AnyConnector
		if stored, err = connectors.Put(ctx, c.Name, c.definition(), cluster.ifVersion(version)...); err == nil {
			cluster.warnAll(stored.Warnings)
		}
	}
	if !c.Paused && old.Paused && err == nil {
		_, err = connectors.Resume(ctx, c.Name)
	}
	return err
}

// Delete implements Resource.
func (c *connector) Delete(ctx context.Context, cluster *Cluster) error {
	if cluster.collects(api.DeploymentChange{Kind: c.kind, Name: c.Name, Version: &c.stored.Version, Delete: true}) {
		return nil
	}
	return c.client(cluster).Delete(ctx, c.Name, cluster.ifVersion(c.stored.Version)...)
}

// needs lists the resources that a definition names. The broker refuses an empty name.
func (c *connector) needs() (needs []Need) {
	for _, r := range settings.References(c.spec) {
		switch path := strings.ReplaceAll(r.Path, ".", "/"); {
		case r.Name == "":
		case r.Kind == settings.Secret:
			needs = append(needs, Need{Ref: Ref{KindSecret, r.Name}, Path: path})
		case r.Kind == settings.Subject:
			needs = append(needs, Need{Ref: Ref{KindSchema, r.Name}, Path: path})
		case r.Kind == settings.Input:
			needs = append(needs, Need{Ref: Ref{KindTopic, r.Name}, OrKind: KindView, Path: path})
		case r.Kind == settings.Output:
			needs = append(needs, topicNeeds(r.Name, path, path == deadLetterKey && c.stored == nil)...)
		}
	}
	return needs
}
