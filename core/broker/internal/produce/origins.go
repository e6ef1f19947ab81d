package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/controller"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/derive"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// Origins decides when partitions may forget the positions of derivations and routing producers.
type Origins struct {
	Meta     *controller.Controller
	Catalog  *catalog.Catalog
	Fresh    *reconcile.Freshness
	Writer   *Writer
	Manager  *derive.Manager
	Lifetime context.Context // of the broker
}

// Ended implements partition.Options.Ended.
func (svc *Origins) Ended(origin string) bool {
	if id, ok := derive.DerivationOf(origin); ok {
		return svc.derivationEnded(id)
	}
	if group, ok := partition.FencedGroup(origin); ok {
		topic, _, ok := datadir.ParseGroup(group)
		return ok && catalog.DeletedIn(svc.Meta.Image())(topic)
	}
	o, ok := parseRouteOrigin(origin)
	return ok && svc.routingEnded(o)
}

// derivationEnded reports that a derivation was deleted and that no broker runs it any more. A task that finds its positions
// forgotten would begin anew, and write everything once more. So it does not suffice that this broker knows of the deletion:
// all others must have made a pass with it, which waits for the tasks that it ends. An append of such a task whose answer was
// lost may still write a position afterwards. Nobody asks for that one, and the next maintenance forgets it.
//
// An image from before the derivation was created knows no such id.
func (svc *Origins) derivationEnded(id uint64) bool {
	image := svc.Fresh.Everywhere.Load()
	return image != nil && image.KnewDerivation(id) && image.DerivationByID(id) == nil && !svc.Manager.Runs(id)
}

// routingEnded reports that no batch of a run comes any more: the partition that it came to has forgotten the producer,
// or remembers another run, or is deleted. A partition that cannot be asked may remember it.
func (svc *Origins) routingEnded(o routeOrigin) bool {
	image := svc.Meta.Image()
	m := image.TopicByID(o.Topic)
	if m == nil {
		return image.Knew(o.Topic)
	}
	t := svc.Catalog.Table().Topics.Get(m.Name)
	if t == nil || t.ID != o.Topic {
		return false
	}
	d, err := svc.Writer.Find(t.Now().Routing(), o.Number)
	if err != nil {
		return false
	}
	plan, err := d.plan(svc.Lifetime, o.ProducerID)
	if err != nil {
		return false
	}
	routing, err := transform.DecodeRouting(plan)
	return err == nil && (routing.Run != o.Run || o.Run == 0)
}
