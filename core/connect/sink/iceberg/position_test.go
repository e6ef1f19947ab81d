package iceberg

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
)

func TestPositionGolden(t *testing.T) {
	const text = `{"version":1,"cluster":"c/0","next_offset":2,"leader_epoch":3,"delivered":4,"filtered":5,"dead_lettered":6,"refused_in_row":7,"skipped":8,"skipped_at":9,"last_offset":1,"fingerprint":"11","topic":"ab"}`
	want := tablesink.Position{
		Version: 1, Cluster: "c/0", Next: 2, LeaderEpoch: 3, Delivered: 4, Filtered: 5, DeadLettered: 6, RefusedInRow: 7,
		Skipped: 8, SkippedAt: 9, Last: 1, Fingerprint: 11, Topic: "ab",
	}
	if got, err := decodePosition("p", text); err != nil || got != want || want.Encode() != text {
		t.Errorf("%+v, %v; encoded as %s", got, err, want.Encode())
	}
	if got := propertyOf("ab", 12); got != "wasmill.position.ab.12" {
		t.Error(got)
	}
	for _, text := range []string{"12", `{"next_offset":2}`, `{"version":2}`, `{"version":1,"next_offset":-1}`} {
		if _, err := decodePosition("p", text); !errors.As(err, new(*sink.Halt)) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestInvalidDestinations(t *testing.T) {
	for refusal, change := range map[string]func(*api.IcebergDestination){
		"NAMESPACE.NAME":       func(d *api.IcebergDestination) { d.Table = "orders" },
		"without credentials":  func(d *api.IcebergDestination) { d.Catalog = "https://user:secret@catalog" },
		"schema or raw":        func(d *api.IcebergDestination) { d.Columns = "json" },
		"day, hour or none":    func(d *api.IcebergDestination) { d.PartitionBy = "week" },
		"commit_interval_ms":   func(d *api.IcebergDestination) { d.CommitIntervalMS = 1 },
		"must be set together": func(d *api.IcebergDestination) { d.Storage = &api.IcebergStorage{AccessKeyID: "id"} },
		"must have no path":    func(d *api.IcebergDestination) { d.Storage = &api.IcebergStorage{Endpoint: "https://store/bucket"} },
		"token_secret or oauth": func(d *api.IcebergDestination) {
			d.TokenSecret, d.OAuth = "s", &api.IcebergOAuth{ClientID: "id", ClientSecret: "s"}
		},
	} {
		d := &api.IcebergDestination{Catalog: "https://catalog/api", Table: "shop.orders"}
		change(d)
		spec := &api.SinkSpec{Topic: "orders", Iceberg: d}
		if err := cmp.Or(settings.Check(spec), Driver{}.Prepare(spec)); err == nil || !strings.Contains(err.Error(), refusal) || strings.Contains(err.Error(), "user:secret") {
			t.Errorf("%v; want %q", err, refusal)
		}
	}
}

func TestStorageUsesNothingOfTheBroker(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "broker")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "broker")
	for _, location := range []string{"file://" + t.TempDir() + "/a", t.TempDir(), "s3://bucket/a"} {
		if _, _, err := new(storage).open(new(catalog.Table), location); !errors.As(err, new(*sink.Halt)) {
			t.Errorf("%s: %v", location, err)
		}
	}
}
