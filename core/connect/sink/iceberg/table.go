package iceberg

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	icebergo "github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/rows"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/task/supervise"
)

var timeTransforms = map[string]icebergo.Transform{"day": icebergo.DayTransform{}, "hour": icebergo.HourTransform{}}

// Table is the destination of a sink. Not safe for concurrent use.
type Table struct {
	spec    *api.IcebergDestination
	format  rows.Format
	catalog *catalog.Client
	storage storage
	state   *catalog.Table // as last loaded
}

// NewTable checks the values of the secrets. It makes no connection. The spec has its defaults, and its Columns are set.
func NewTable(spec api.SinkSpec, env sink.Env) (*Table, error) {
	d, timeout := spec.Iceberg, time.Duration(spec.TimeoutMS)*time.Millisecond
	secrets, dialer, settings := env.Secrets, env.Dialer, *cmp.Or(d.Storage, new(api.IcebergStorage))
	config, tlsErr := outbound.TLSConfig(d.TLS, secrets)
	headers, headersErr := catalogHeaders(d, secrets)
	identity, identityErr := identityOf(settings, env)
	if err := cmp.Or(tlsErr, headersErr, identityErr); err != nil {
		return nil, err
	}
	levels := strings.Split(d.Table, ".")
	t := &Table{
		spec: d, format: d.Columns == api.IcebergColumnsSchema,
		storage: storage{settings: settings, identity: identity, sigV4: d.SigV4, dialer: dialer, tls: config, timeout: timeout},
		catalog: &catalog.Client{
			HTTP: dialer.HTTPClient(outbound.HTTPOptions{Connections: 2, Timeout: timeout, TLS: config}), URL: d.Catalog,
			Warehouse: d.Warehouse, Namespace: levels[:len(levels)-1], Name: levels[len(levels)-1],
			Token: strings.TrimSpace(secrets[d.TokenSecret]), Headers: headers, Secrets: secrets,
		},
	}
	t.catalog.Vending = t.storage.vending()
	if s := d.SigV4; s != nil {
		t.catalog.SigV4 = &catalog.SigV4{Credentials: identity, Service: s.Service, Region: s.Region}
	}
	if o := d.OAuth; o != nil {
		t.catalog.UseOAuth(api.OAuth2{
			ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scope: cmp.Or(o.Scope, "catalog"),
			TokenURL: cmp.Or(o.TokenURL, strings.TrimSuffix(d.Catalog, "/")+"/v1/oauth/tokens"),
		})
	}
	return t, nil
}

// locate returns the location of a new file. kind is data or metadata. Some readers and stores cannot address a key with
// repeated slashes, so the location is cleaned. Vended credentials, however, may cover only the table's exact prefix.
func (t *Table) locate(kind, name string) string {
	location := t.state.Path(kind, name)
	if t.catalog.Vending == catalog.VendingRequired || t.spec.SigV4 != nil {
		return location
	}
	return cleanLocation(location)
}

// Close closes the idle connections.
func (t *Table) Close() { t.catalog.HTTP.CloseIdleConnections() }

// Probe checks that the catalog responds, and that the table is usable if it exists. It changes nothing. values is the
// type of the subject's latest schema, or nil if there is none.
func (t *Table) Probe(ctx context.Context, values *schema.DataType) error {
	err := t.load(ctx)
	if err == nil {
		err = t.checkColumns(values)
	}
	if supervise.IsHalt(err) || err == nil {
		return err
	}
	if catalog.HasStatus(err, http.StatusNotFound) {
		return nil
	}
	return errcode.New(errcode.RemoteFailed, "the Iceberg catalog: %s", err.Error())
}

func (t *Table) checkColumns(values *schema.DataType) error {
	s, err := t.shapeOf(icebergo.NewSchema(0, t.evolution(values).Fields...))
	if err != nil || t.format == rows.Typed && values == nil { // then only the records tell their types
		return err
	}
	if column := s.Plan(values).Unfilled(); column != "" {
		if values != nil && values.Unwrapped() != nil {
			return t.checkColumns(values.Unwrapped())
		}
		return sink.Haltf("the records have no field for the table's required column %s; make it optional, or choose another table", column)
	}
	return nil
}

func (t *Table) load(ctx context.Context) error {
	state, err := t.catalog.Load(ctx)
	if err != nil {
		return err
	}
	if err := state.Check(); err != nil {
		return sink.Haltf("%v", err)
	}
	// A topic without a subject, such as one with replayed dead letters, gives its sink raw columns by default.
	if t.format == rows.Raw {
		if columns := state.Schema().Fields(); rows.Typed.Describes(columns) && !rows.Raw.Describes(columns) {
			return sink.Haltf("the table has schema columns, but the sink writes raw columns; " +
				"create the sink with columns set to schema, and with a subject for plain JSON, or choose another table")
		}
	}
	t.state = state
	return nil
}

// loadOrCreate loads the table, which it creates if necessary.
func (t *Table) loadOrCreate(ctx context.Context) error {
	err := t.load(ctx)
	if !catalog.HasStatus(err, http.StatusNotFound) {
		return err
	}
	columns := icebergo.NewSchema(0, rows.Evolve(nil, 0, t.format).Fields...)
	var fields []icebergo.PartitionField
	if transform := timeTransforms[t.spec.PartitionBy]; transform != nil {
		source, _ := columns.FindFieldByName(t.format.Column("timestamp"))
		fields = append(fields, icebergo.PartitionField{
			SourceIDs: []int{source.ID}, FieldID: icebergo.PartitionDataIDStart, Name: source.Name + "_" + t.spec.PartitionBy, Transform: transform,
		})
	}
	if err := t.catalog.Create(ctx, columns, icebergo.NewPartitionSpec(fields...)); err != nil {
		return err
	}
	return t.load(ctx)
}

// evolution returns the table's columns with those for a type, which may be nil.
func (t *Table) evolution(values *schema.DataType) *rows.Evolution {
	columns, noted := rows.NoteRenames(t.state.Schema(), t.state.Schemas, t.format)
	e := rows.Evolve(columns, t.state.LastColumnID, t.format)
	e.Empty, e.Changed = t.state.Current() == nil, e.Changed || noted
	if values != nil {
		e.Add(values)
	}
	return e
}

// evolve gives the table the columns for a type, which may be nil, and returns how its files are written then.
func (t *Table) evolve(ctx context.Context, values *schema.DataType) (*shape, error) {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		e := t.evolution(values)
		if !e.Changed {
			return t.shapeOf(t.state.Schema())
		}
		if _, err := t.shapeOf(icebergo.NewSchema(0, e.Fields...)); err != nil { // an unusable table stays unchanged
			return nil, err
		}
		err := t.catalog.SetSchema(ctx, t.state, e.Fields, e.LastColumnID)
		if attempt == attempts {
			return nil, cmp.Or(err, errors.New("the table's columns keep changing"))
		}
		if err == nil || catalog.HasStatus(err, http.StatusConflict) {
			err = t.load(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
}

// shape is the columns and the partitioning of new files.
type shape struct {
	*rows.Layout
	table  string // UUID; field ids mean nothing in another table
	schema *icebergo.Schema
	spec   icebergo.PartitionSpec
	field  *icebergo.PartitionField // nil for an unpartitioned table
	// unbounded are the ids of the columns whose values the table's owner keeps out of the manifests.
	unbounded []int
}

func (t *Table) shapeOf(columns *icebergo.Schema) (*shape, error) {
	layout, err := rows.NewLayout(columns, t.format)
	if err != nil {
		return nil, sink.Haltf("%v; change the table, or choose another", err)
	}
	s := &shape{Layout: layout, table: t.state.UUID, schema: columns, spec: *t.state.Spec()}
	for _, c := range columns.Fields() {
		const metrics = "write.metadata.metrics."
		mode := strings.ToLower(cmp.Or(t.state.Properties[metrics+"column."+c.Name], t.state.Properties[metrics+"default"]))
		if mode == "none" || mode == "counts" {
			s.unbounded = append(s.unbounded, c.ID)
		}
	}
	timestamp, _ := columns.FindFieldByID(layout.TimestampID())
	for _, f := range s.spec.Fields() {
		if _, void := f.Transform.(icebergo.VoidTransform); void {
			continue
		}
		if _, byTime := f.Transform.(icebergo.TimeTransform); !byTime || f.SourceID() != timestamp.ID || s.field != nil {
			column, _ := columns.FindColumnName(f.SourceID())
			return nil, sink.Haltf("the table is partitioned by %s of column %s, but only the year, month, day or hour of %s is supported",
				f.Name, column, timestamp.Name)
		}
		s.field = &f
	}
	_, _, err = t.storage.open(t.state, t.locate("data", ""))
	return s, err
}

// lostColumn reports whether a later schema lacks a column of the shape. No reader would see that column's values.
func (s *shape) lostColumn(later *icebergo.Schema) bool {
	if later.ID == s.schema.ID {
		return false
	}
	columns, _ := icebergo.IndexByID(s.schema) // it fails only for a nil schema
	for id := range columns {
		if _, ok := later.FindFieldByID(id); !ok {
			return true
		}
	}
	return false
}

// partitionOf returns the partition value for a time in microseconds. It is comparable, and nil for none.
func (s *shape) partitionOf(micros int64, valid bool) any {
	if s.field == nil || !valid {
		return nil
	}
	return s.field.Transform.Apply(icebergo.Optional[icebergo.Literal]{Valid: true, Val: icebergo.TimestampLiteral(micros)}).Val.Any()
}
