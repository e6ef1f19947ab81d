package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// Origins decides when partitions may forget the positions of derivations, sinks and routing producers.
type Origins struct {
	Meta     *controller.Controller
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
	if id, ok := sink.IDOf(origin); ok { // a task that finds no position sends nothing, because it checks the sink first
		all := metadata.Connectors{Image: svc.Meta.Image()}
		return all.Knew(id) && all.ByID(id) == nil
	}
	if group, ok := partition.FencedGroup(origin); ok {
		topic, _, ok := datadir.ParseGroup(group)
		return ok && catalog.DeletedIn(svc.Meta.Image())(topic)
	}
	o, ok := parseRouteOrigin(origin)
	if !ok {
		return false
	}
	ended, err := runs{svc.Writer.Destinations}.ended(svc.Lifetime, o, false)
	return ended && err == nil // a partition that cannot be asked may remember the run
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
