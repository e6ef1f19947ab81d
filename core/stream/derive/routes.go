package derive

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	flowgraph "github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// noteRoutes adds the topics that a module has routed to, and that its definition does not name, to the graph of the flow.
// It precedes the first write to them, so that joins, windows and sinks downstream know the edge from then on.
func (t *task) noteRoutes(ctx context.Context, outputs []transform.Output) error {
	image, id := t.Image(), t.Meta.ID
	d := image.DerivationByID(id)
	if d == nil || t.Meta.IsCopy() || !t.commit.HasRoutes() || t.options.Flow == nil {
		return nil
	}
	edges, note := flows.Of(image).From(flowgraph.Derivation.Named(d.Name)), metadata.NoteRoutes{ID: id}
	var added []transform.Topic
	for i, o := range outputs {
		name := o.Topic.Name
		if name == d.Output || len(o.Batches) == 0 || i > 0 && outputs[i-1].Topic.Name == name && len(outputs[i-1].Batches) > 0 {
			continue
		}
		if !slices.Contains(d.Routed, name) && !slices.Contains(note.Topics, name) &&
			!slices.ContainsFunc(edges, func(e flowgraph.Edge) bool { return e.To.Name == name && !e.Possible }) {
			added, note.Topics = append(added, o.Topic), append(note.Topics, name)
		}
	}
	if len(note.Topics) == 0 || len(d.Routed) >= metadata.MaxRoutes {
		return awaitPause(ctx, d)
	}
	var err error
	switch {
	case t.commit.Repeating(): // the first attempt was checked
	case d.Version != t.Meta.Version: // the graph has the routes of the task's successor
		<-ctx.Done()
		return ctx.Err()
	default:
		note.Halt, err = t.checkForeseen(ctx, d, added)
	}
	if err == nil {
		err = t.options.Flow.NoteRoutes(ctx, note)
	}
	if err != nil {
		return fmt.Errorf("add a route to the graph of the flow: %w", err)
	}
	return awaitPause(ctx, t.Image().DerivationByID(id))
}

// awaitPause keeps every task from writing to a route that may have paused the derivation, which is nil if it was deleted.
func awaitPause(ctx context.Context, d *metadata.Derivation) error {
	if d == nil || d.Halted == "" || len(d.Routed) == 0 {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

// checkForeseen returns the reason for a pause if the readers of a table have not waited for a new route.
func (t *task) checkForeseen(ctx context.Context, d *metadata.Derivation, topics []transform.Topic) (reason string, _ error) {
	if t.options.Flow.Unforeseen == nil {
		return "", nil
	}
	for _, topic := range topics {
		table, err := t.options.Flow.Unforeseen(ctx, d.Name, topic.Name)
		if err != nil {
			return "", err
		}
		if table == "" {
			continue
		}
		if !d.RoutesNoted { // it may have used the route before routes were noted
			if used, err := t.commit.HasWritten(ctx, topic); err != nil {
				return "", err
			} else if used {
				continue
			}
		}
		return fmt.Sprintf("paused: a stage routes to topic %q, which is not in its routes, so the readers of table %q have not "+
			"waited for these rows; they wait from now on: resume the derivation, and replay the joins that needed the rows", topic.Name, table), nil
	}
	return "", nil
}
