package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// TestUnverifiedFetch: only a client that verifies checksums can receive damaged bytes, and the Go client never returns
// them.
func TestUnverifiedFetch(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(*testing.T, *client.Client) error{
		"partition": func(t *testing.T, c *client.Client) error {
			_, err := c.FetchPartition(deadline(t), client.PartitionFetch{Topic: "large", Offset: "30"})
			return err
		},
		"group": func(t *testing.T, c *client.Client) error {
			options := client.GroupOptions{Group: "g", Topics: []string{"large"}}
			g := must(client.JoinGroup(deadline(t), c, options))(t)
			defer g.Close(deadline(t))
			return g.Run(deadline(t), func(r *client.ConsumedRecord) error {
				if bytes.HasPrefix(r.Value, []byte("rotten")) {
					return errors.New("received a damaged record")
				}
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) { testUnverifiedFetch(t, read) })
	}
}

func testUnverifiedFetch(t *testing.T, readDamage func(*testing.T, *client.Client) error) {
	b := harness.Start(t, harness.Options{})
	c := b.ClientWith(t, client.Options{Retries: -1})
	topic(t, c, "large", 2)
	var want []string
	for i := range 40 {
		want = append(want, fmt.Sprintf("value %02d", i)+strings.Repeat("x", 100<<10))
		produce(t, c, "large", 0, want[i])
	}
	produce(t, c, "large", 1, "small")
	if got := values(rows(t, c, "large", 0)); !slices.Equal(got, want) {
		t.Fatalf("%d values differ from the %d that were produced", len(got), len(want))
	}
	metrics := string(call(t, b, "GET", "/metrics", nil).Body)
	if !strings.Contains(metrics, `wasmill_topic_fetched_records_total{topic="large"} 40`) {
		t.Errorf("the fetched records are not counted:\n%s", metrics)
	}
	both := client.FetchRequest{Partitions: []client.FetchFrom{
		{Topic: "large", Offset: 30}, {Topic: "none"}, {Topic: "large", Partition: 1}, {Topic: "large", Offset: 39},
	}}
	parts := must(c.Fetch(deadline(t), both))(t).Partitions
	if got := values(decode(t, slices.Concat(parts[0].Batches, parts[2].Batches, parts[3].Batches))); parts[1].Error == nil ||
		!slices.Equal(got, slices.Concat(want[30:], []string{"small"}, want[39:])) {
		t.Fatalf("%d values of several partitions", len(got))
	}

	for _, name := range must(filepath.Glob(filepath.Join(b.Data, "partitions", "large.*", "0", "*.seg")))(t) {
		if at := bytes.Index(must(os.ReadFile(name))(t), []byte("value 30")); at >= 0 {
			f := must(os.OpenFile(name, os.O_WRONLY, 0))(t)
			must(f.WriteAt([]byte("rotten"), int64(at)))(t)
			_ = f.Close()
		}
	}
	get := func(headers ...string) bool {
		headers = append(headers, "Accept", "application/vnd.wasmill.batches")
		a := call(t, b, "GET", "/v1/topics/large/partitions/0/records?offset=30&max_bytes=150000", nil, headers...)
		return bytes.Contains(a.Body, []byte("rotten"))
	}
	if !get("Wasmill-Verify", "crc32c") {
		t.Error("the broker verified batches for a client that does so itself")
	}
	if err := readDamage(t, c); !client.IsCode(err, errcode.CorruptMessage) {
		t.Errorf("the Go client: %v", err)
	}
	if get() || get("Wasmill-Verify", "crc32c") {
		t.Error("the broker sent damage that it knows")
	}
	if r := harness.Run(t, nil, "status", "--server", b.URL); r.Code != 1 || !strings.Contains(r.Stdout, "1 replica damaged") {
		t.Errorf("status: %+v", r)
	}
}
