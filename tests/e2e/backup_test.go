package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// documented are the commands of docs/copies.md that stand under a mark.
func documented(t *testing.T, mark string) []string {
	t.Helper()
	text := must(os.ReadFile("../../docs/copies.md"))(t)
	m := regexp.MustCompile("(?s)<!-- " + mark + " -->\n```sh\n(.*?)\n```").FindSubmatch(text)
	if m == nil {
		t.Fatalf("docs/copies.md does not say how to %s", mark)
	}
	return strings.Split(string(m[1]), "\n")
}

// obey does what a document says, with a test's directories in the place of the machine's, and returns the broker
// that runs afterwards.
func obey(t *testing.T, b *harness.Broker, commands []string, backup string) *harness.Broker {
	t.Helper()
	wasmill := must(harness.Binary())(t)
	paths := strings.NewReplacer("/var/lib/wasmill", b.Data, "/backup", backup)
	for _, command := range commands {
		switch command {
		case "systemctl stop wasmill":
			b.Stop(t)
			continue
		case "systemctl start wasmill":
			b = b.Restart(t)
			continue
		}
		cmd := exec.CommandContext(deadline(t), "sh", "-ec", paths.Replace(command))
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(wasmill)+":"+os.Getenv("PATH"), "WASMILL_SERVER="+b.URL)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	return b
}

// TestBackupAndRestore does what docs/copies.md says: everything is as it was at the backup, and goes on from there.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	w := newWitness(t, b)
	c := b.Client(t)
	topic(t, c, "orders", 1)
	topic(t, c, "derived", 1)
	must(c.PutModule(deadline(t), "commands", wasmtest.Commands(0)))(t)
	must(c.SetPipeline(deadline(t), "orders", []client.Stage{{Module: "commands", OnError: "drop"}}))(t)
	must(c.PutDerivation(deadline(t), "copy", client.DerivationSpec{
		Topic: "orders", Output: "derived", StartFrom: client.Earliest, Stages: []client.Stage{{Module: "commands", OnError: "drop"}},
	}))(t)
	produce(t, c, "orders", 0, "keep 1", "drop", "keep 2")
	awaitEnd(t, c, "derived", 0, 2)

	backup := t.TempDir()
	b = obey(t, b, documented(t, "backup"), backup)
	c = b.Client(t)
	produce(t, c, "orders", 0, "keep what the backup lacks")
	awaitEnd(t, c, "derived", 0, 3)
	if err := c.DeleteTopic(deadline(t), witnessTopic); err != nil {
		t.Fatal(err)
	}

	b = obey(t, b, documented(t, "restore"), backup)
	c = b.Client(t)
	w.check(t, b)
	produce(t, c, "orders", 0, "drop", "keep 3")
	awaitEnd(t, c, "derived", 0, 3)
	for _, name := range []string{"orders", "derived"} {
		if got := values(rows(t, c, name, 0)); !slices.Equal(got, []string{"keep 1", "keep 2", "keep 3"}) {
			t.Errorf("%s has %q", name, got)
		}
	}
}

// Clients and records outlive the original, so a copy must not issue the ids that the original issued after it was taken.
func TestCopiesSkipIssuedIDs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ save, restore []string }{
		"file copy": {documented(t, "backup"), documented(t, "restore")},
		"backup": {
			[]string{"wasmill backup create /backup --server SERVER"},
			[]string{
				"systemctl stop wasmill", "rm -r /var/lib/wasmill", "wasmill restore /backup --data /var/lib/wasmill",
				"systemctl start wasmill",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafka := peertest.FreeAddress(t)
			b := harness.Start(t, harness.Options{Args: []string{"--kafka", kafka}})
			issue := func(record string) (schema int, producer string) {
				text := sr.Schema{Schema: `{"type":"record","name":"` + record + `","fields":[]}`}
				schema = must(must(sr.NewClient(sr.URLs(b.URL)))(t).CreateSchema(deadline(t), record, text))(t).ID
				k := must(kgo.NewClient(kgo.SeedBrokers(kafka), kgo.TransactionalID("billing")))(t)
				defer k.Close()
				id, epoch, err := k.ProducerID(deadline(t))
				if err != nil {
					t.Fatal(err)
				}
				return schema, fmt.Sprint(id, "/", epoch)
			}
			first, _ := issue("First")
			backup := t.TempDir()
			for n := range c.save {
				c.save[n] = strings.ReplaceAll(c.save[n], "SERVER", b.URL)
			}
			b = obey(t, b, c.save, backup)
			lostSchema, lostProducer := issue("Payment")
			b = obey(t, b, c.restore, backup)
			if schema, producer := issue("Refund"); schema <= lostSchema || producer == lostProducer {
				t.Errorf("the copy issues schema %d and producer %s, the original %d and %s", schema, producer, lostSchema, lostProducer)
			}
			b.Stop(t)
			b = b.Restart(t)
			if again, _ := issue("First"); again != first {
				t.Errorf("schema %d has the id %d in the copy", first, again)
			}
		})
	}
}
