// Package brokertest starts real brokers for the tests of package broker and its internal packages.
package brokertest

import (
	"context"
	"reflect"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/deploy"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/preflight"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/wasm/compile"
)

// Broker is a real broker whose parts a test can inspect and alter.
type Broker struct {
	*broker.Broker
	Parts Parts
}

// Parts mirrors the unexported fields of the broker's assembly with the same names in lower case.
type Parts struct {
	Catalog      *catalog.Catalog
	Changes      *reconcile.Proposer
	Checker      *preflight.Checker
	Connectors   *connectors.Service
	Consumers    *coordination.Groups
	Deployments  *deploy.Service
	Derivations  *admin.Derivations
	Fresh        *reconcile.Freshness
	ID           raft.ServerID
	Leaders      *remote.Leaders
	Maintenance  *maintenance.Maintenance
	Manager      *derive.Manager
	Meta         *controller.Controller
	Opener       *reconcile.Opener
	Origins      *produce.Origins
	Queues       *coordination.Queues
	Reader       *fetch.Reader
	Reconciler   *reconcile.Reconciler
	Stable       *stable.Store
	Transactions *coordination.Transactions
	Writer       *produce.Writer
}

// Open is broker.Open. It reads the parts by reflection, so that the facade needs no accessor that bypasses it.
func Open(ctx context.Context, o broker.Options) (*Broker, error) {
	if o.FS == nil { // a simulated file system has no compiled code
		o.Engine.Compile = compile.InProcess
	}
	facade, err := broker.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	b := &Broker{Broker: facade}
	assembly := reflect.ValueOf(facade).Elem().FieldByName("parts").Elem()
	for field, part := range reflect.ValueOf(&b.Parts).Elem().Fields() {
		private := assembly.FieldByName(strings.ToLower(field.Name))
		part.Set(reflect.NewAt(private.Type(), private.Addr().UnsafePointer()).Elem())
	}
	return b, nil
}
