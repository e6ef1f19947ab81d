package sinks

import (
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
)

func TestEveryDestinationHasADriver(t *testing.T) {
	variants := settings.Variants(settings.Fields(reflect.TypeFor[api.SinkSpec]()))
	for _, v := range variants {
		if drivers[v.Key] == nil {
			t.Errorf("%s has no driver", v.Key)
		}
	}
	if len(drivers) != len(variants) {
		t.Errorf("%d drivers for %d destinations", len(drivers), len(variants))
	}
}

func TestOnlySinksThatStoreTheirPositionCanChangeTheirDestination(t *testing.T) {
	toHTTP := api.SinkSpec{Topic: "in", HTTP: &api.HTTPDestination{URL: "http://a.test"}}
	toKafka := api.SinkSpec{Topic: "in", Kafka: &api.KafkaDestination{Topic: "out", Connection: api.KafkaConnection{Brokers: []string{"a.test:1"}}}}
	toTable := api.SinkSpec{Topic: "in", Iceberg: &api.IcebergDestination{Catalog: "http://a.test", Table: "a.b"}}
	for n, c := range []struct {
		old, spec api.SinkSpec
		allowed   bool
	}{{toHTTP, toKafka, true}, {toTable, toTable, true}, {toTable, toHTTP, false}, {toKafka, toTable, false}} {
		_, err := new(Service).Prepare(c.spec, &c.old)
		if (err == nil) != c.allowed || err != nil && !strings.Contains(err.Error(), "to or from an Iceberg sink") {
			t.Errorf("change %d: %v", n, err)
		}
	}
}
