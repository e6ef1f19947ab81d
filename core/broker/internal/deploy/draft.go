package deploy

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// Draft collects the commands of a switch. Each is checked against the metadata that the earlier ones would leave.
type Draft struct {
	Image *metadata.Image
	// Change is the index, in the request, of the change whose commands are being added.
	Change int

	entries []entry
}

type entry struct {
	command metadata.Command
	result  metadata.Result
	change  int
	rebuild func(context.Context) (metadata.Command, error) // may be nil
}

// Add appends a command, unless the metadata would refuse it.
func (d *Draft) Add(c metadata.Command) error {
	image, result, err := preview(d.Image, c)
	if err == nil {
		d.Image, d.entries = image, append(d.entries, entry{command: c, result: result, change: d.Change})
	}
	return err
}

// AddLate is Add for a command that may contain the end offsets of a topic. build is called again just before the switch.
func (d *Draft) AddLate(ctx context.Context, build func(context.Context) (metadata.Command, error)) error {
	c, err := build(ctx)
	if err == nil {
		err = d.Add(c)
	}
	if err == nil {
		d.entries[len(d.entries)-1].rebuild = build
	}
	return err
}

// Staged returns the pipelines, views and derivations that the commands set.
func (d *Draft) Staged() (nodes []flow.Node) {
	for _, e := range d.entries {
		switch c := e.command.(type) {
		case metadata.SetPipeline:
			nodes = append(nodes, flow.Pipeline.Named(c.Topic))
		case metadata.PutView:
			nodes = append(nodes, flow.View.Named(c.Name))
		case metadata.PutDerivation:
			nodes = append(nodes, flow.Derivation.Named(c.Name))
		case metadata.BeginRebuild:
			nodes = append(nodes, flow.Derivation.Named(c.Put.Name))
		}
	}
	return nodes
}

func (d *Draft) commands() (all metadata.Commands) {
	for _, e := range d.entries {
		all = append(all, e.command)
	}
	return all
}

func (d *Draft) rebuildLate(ctx context.Context) error {
	for n, e := range d.entries {
		if e.rebuild == nil {
			continue
		}
		c, err := e.rebuild(ctx)
		if err != nil {
			return errcode.From(err).With("change", e.change)
		}
		d.entries[n].command = c
	}
	return nil
}

// applyTo returns an image with the commands.
func (d *Draft) applyTo(image *metadata.Image) (_ *metadata.Image, err error) {
	for _, e := range d.entries {
		if image, _, err = preview(image, e.command); err != nil {
			return nil, errcode.From(err).With("change", e.change)
		}
	}
	return image, nil
}
