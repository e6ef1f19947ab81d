//go:build linux

package kafka

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// connectWorker returns the command of a distributed worker, and the URL that it will serve.
func connectWorker(t *testing.T, c *cluster, settings ...string) (command []string, rest string) {
	t.Helper()
	rest = "http://" + loopbackHost() + ":18083"
	command = java("connect", "org.apache.kafka.connect.cli.ConnectDistributed", file(t, append([]string{
		"bootstrap.servers=" + c.servers, "group.id=workers", "listeners=" + rest, "plugin.discovery=service_load",
		"key.converter=org.apache.kafka.connect.storage.StringConverter",
		"value.converter=org.apache.kafka.connect.storage.StringConverter",
		"config.storage.topic=connect-configs", "offset.storage.topic=connect-offsets",
		"status.storage.topic=connect-status",
		"offset.storage.partitions=3", "status.storage.partitions=1",
		"exactly.once.source.support=enabled", "consumer.isolation.level=read_committed",
		"offset.flush.interval.ms=1000", "scheduled.rebalance.max.delay.ms=0", "consumer.session.timeout.ms=10000",
	}, settings...)...))
	return command, rest
}

// putConnector creates a connector as soon as the worker accepts it.
func putConnector(t *testing.T, worker *program, url string, config map[string]string) {
	t.Helper()
	body, err := json.Marshal(config)
	check(t, err)
	eventually(t, func() error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url+"/config", bytes.NewReader(body))
		check(t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		if response.StatusCode >= http.StatusMultipleChoices {
			return fmt.Errorf("%s: %s", response.Status, text)
		}
		return err
	}, worker)
}

// TestConnect copies a file through a topic that masks addresses. The source is exactly-once, the sink at-least-once.
func TestConnect(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 3, nil)
	c.createTopics(t, "lines")
	c.wasmill(t, "module", "push", "--builtin", "pii")
	c.wasmill(t, "pipeline", "set", "lines", "--stage", "pii")
	command, rest := connectWorker(t, c)
	worker := start(t, "Connect", command...)
	source, err := os.Create(filepath.Join(t.TempDir(), "source"))
	check(t, err)
	defer source.Close()
	sink := source.Name() + ".copy"
	putConnector(t, worker, rest+"/connectors/source", map[string]string{
		"connector.class": "FileStreamSource", "file": source.Name(), "topic": "lines",
		"exactly.once.support": "required",
	})
	putConnector(t, worker, rest+"/connectors/file%20sink", map[string]string{
		"connector.class": "FileStreamSink", "file": sink, "topics": "lines",
	})

	var want []string
	copyMore := func() {
		for range 500 {
			_, err := fmt.Fprintf(source, "line %d is from ann@example.org\n", len(want))
			check(t, err)
			want = append(want, fmt.Sprintf("line %d is from [email]", len(want)))
		}
		c.await(t, "lines", want, func(r *kgo.Record) string { return string(r.Value) }, worker)
		var got []string
		eventually(t, func() error {
			text, err := os.ReadFile(sink)
			got = slices.Compact(slices.Sorted(slices.Values(completeLines(string(text)))))
			if err == nil && len(got) < len(want) {
				err = fmt.Errorf("the sink has %d of %d lines", len(got), len(want))
			}
			return err
		}, worker)
		wantSame(t, "the sink", got, want)
	}
	copyMore()
	for i := range kills(c) {
		t.Log("killing broker", i+1)
		c.Kill(t, i)
		copyMore()
		c.restart(t, i)
	}
	t.Log("killing the worker")
	worker.kill()
	worker = start(t, "restarted Connect", command...)
	copyMore()
}
