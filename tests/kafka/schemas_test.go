//go:build linux

package kafka

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestConfluentSerializers(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 1, nil)
	c.wasmill(t, "module", "push", "--builtin", "redact")
	topics := []string{"avro", "protobuf", "json"}
	for _, topic := range topics {
		c.wasmill(t, "topic", "create", topic, "--config", "value.schema.subject="+topic+"-value")
		c.wasmill(t, "pipeline", "set", topic, "--stage", `redact,decode=true,config={"mask":["mail"]}`)
	}
	python := filepath.Join(installed, "python", "bin", "python")
	start(t, "serializers", python, "testdata/schemas/serializers.py", c.servers, c.Brokers[0].URL).finish(t)
	for _, topic := range topics {
		got := strings.ReplaceAll(c.wasmill(t, "consume", topic), " ", "")
		if !strings.HasPrefix(got, `{"id":9223372036854775807,"mail":"[redacted]"`) {
			t.Errorf("consume %s: %q", topic, got)
		}
	}
}
