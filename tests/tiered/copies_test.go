package tiered

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// copyOf copies the directory of a stopped broker, and creates empty files in the copy.
func copyOf(t *testing.T, data string, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(data)))
	for _, name := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	return dir
}

// stoppedOriginal returns the directory of a broker whose records are all in the store.
func stoppedOriginal(t *testing.T, store *harness.Store) string {
	t.Helper()
	b := start(t, store, harness.Options{})
	b.createTopic()
	b.write(0, perMiB)
	b.awaitRemote(perMiB)
	awaitNoOrphans(t, store)
	b.Stop(t)
	return b.Data
}

func (b broker) awaitTierError(text string) {
	b.t.Helper()
	b.await("reports "+text, func(p api.PartitionState) bool { return strings.Contains(p.Tier.Error, text) })
}

// awaitStatus waits until wasmill status fails with a text.
func (b broker) awaitStatus(text string) {
	b.t.Helper()
	harness.Eventually(b.t, patience, func(context.Context) error {
		if r := harness.Run(b.t, nil, "status", "--json", "--server", b.URL); r.Code != 1 || !strings.Contains(r.Stdout, text) {
			return fmt.Errorf("status exits with %d, and lacks %q: %s", r.Code, text, r.Stdout)
		}
		return nil
	})
}

func (b broker) expectTakeOverAdvice(want bool) {
	b.t.Helper()
	harness.Eventually(b.t, patience, func(context.Context) error {
		if r := harness.Run(b.t, nil, "status", "--server", b.URL); strings.Contains(r.Stdout, "take-over") != want {
			return fmt.Errorf("status prints %s%s", r.Stdout, r.Stderr)
		}
		return nil
	})
}

func (b broker) takeOver() {
	b.t.Helper()
	wasmill(b.t, nil, "cluster", "take-over", "--yes", "--server", b.URL)
}

func expectObjects(t *testing.T, store *harness.Store, want map[string]int64) {
	t.Helper()
	if got := store.Objects(); !maps.Equal(got, want) {
		t.Fatalf("the store has %v, want %v", got, want)
	}
}

// A file copy is recognized by its anchor, even while the original is stopped. A snapshot is recognized by its claim.
func TestUndeclaredCopyChangesNothing(t *testing.T) {
	slow(t)
	for _, kind := range []string{"file copy", "copy of an earlier release", "snapshot"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			store := harness.NewStore(t)
			data := stoppedOriginal(t, store)
			copied, objects := copyOf(t, data), store.Objects()
			if kind == "copy of an earlier release" {
				check(t, os.Remove(filepath.Join(copied, "anchor.json")))
			}
			if kind == "snapshot" {
				harness.PassAsSnapshot(t, copied, data)
				original := start(t, store, harness.Options{Data: data})
				original.write(perMiB, perMiB+1)
				original.awaitRemote(perMiB + 1)
				original.Stop(t)
				objects = store.Objects()
			}
			b := start(t, store, harness.Options{Data: copied})
			b.write(perMiB, 2*perMiB)
			must(b.client.DeleteRecords(deadline(t), topic, 0, fmt.Sprint(perMiB/2+1)))(t)
			b.awaitTierError("take-over")
			b.expect(perMiB/2+1, 2*perMiB)
			check(t, b.client.DeleteTopic(deadline(t), topic))
			harness.Eventually(t, patience, func(context.Context) error {
				if !strings.Contains(b.Log(), "cannot delete the tiered records of deleted topics") {
					return errors.New("the copy has not tried to delete the objects")
				}
				return nil
			})
			b.awaitStatus("take-over")
			expectObjects(t, store, objects)

			original := start(t, store, harness.Options{Data: data})
			end := original.await("opens", func(p api.PartitionState) bool { return p.HighWatermark > 0 }).HighWatermark
			original.write(end, 2*perMiB)
			original.awaitRemote(2 * perMiB)
			original.expect(0, 2*perMiB)
		})
	}
}

func TestMovedDirectoryTakesOver(t *testing.T) {
	slow(t)
	var delivered atomic.Int64
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { delivered.Add(1) }))
	t.Cleanup(endpoint.Close)
	store, allow := harness.NewStore(t), []string{"--allow-outbound", endpoint.Listener.Addr().String()}
	data := stoppedOriginal(t, store)
	original := start(t, store, harness.Options{Data: data, Args: allow})
	wasmill(t, nil, "sink", "create", "out", "--topic", topic, "--url", endpoint.URL, "--start-from", "latest", "--server", original.URL)
	original.Stop(t)

	moved := start(t, store, harness.Options{Data: copyOf(t, data), Args: allow})
	moved.write(perMiB, perMiB+1)
	moved.awaitStatus(`"what": "sink"`)
	if n := delivered.Load(); n != 0 {
		t.Fatalf("the copy has sent %d requests", n)
	}
	joining := harness.Launch(t, harness.Options{Args: []string{"--join", moved.URL}})
	if joining.Await(t) {
		t.Fatal("a new broker has joined the copy")
	}
	joining.Wait(t)

	moved.takeOver()
	moved.awaitRemote(perMiB + 1)
	harness.Eventually(t, patience, func(context.Context) error {
		if delivered.Load() == 0 {
			return errors.New("the sink has not resumed")
		}
		return nil
	})
	moved.Stop(t)
	moved = start(t, store, harness.Options{Data: moved.Data, Args: allow})
	replaced := start(t, store, harness.Options{Data: data, Args: allow})
	replaced.write(perMiB, perMiB+1)
	replaced.awaitTierError("has taken over")
	replaced.awaitStatus(`"what": "sink"`)
	moved.write(perMiB+1, 2*perMiB)
	moved.awaitRemote(2 * perMiB)
	moved.expect(0, 2*perMiB)
}

func TestTakeOverNeedsTheStoreAndAStoppedOriginal(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	data := stoppedOriginal(t, store)
	copied, original := copyOf(t, data), start(t, store, harness.Options{Data: data})
	original.write(perMiB, 2*perMiB)
	original.awaitRemote(2 * perMiB)
	for text, store := range map[string]*harness.Store{"--tier-store": nil, "is running": store} {
		b := start(t, store, harness.Options{Data: copied})
		if r := harness.Run(t, nil, "cluster", "take-over", "--yes", "--server", b.URL); r.Code == 0 || !strings.Contains(r.Stderr, text) {
			t.Fatalf("exit code %d, want a refusal with %q: %s%s", r.Code, text, r.Stdout, r.Stderr)
		}
		b.Stop(t)
	}
	original.write(2*perMiB, 3*perMiB)
	original.awaitRemote(3 * perMiB)
	original.expect(0, 3*perMiB)
}

func TestTakeOverNeedsNoRetiredStore(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	b := start(t, store, harness.Options{Data: stoppedOriginal(t, store)})
	b.deleteTopic(store, nil)
	b.Stop(t)
	b = start(t, nil, harness.Options{Data: copyOf(t, b.Data)})
	b.expectTakeOverAdvice(true)
	b.takeOver()
	b.expectTakeOverAdvice(false)
}

// A held format version cannot record the take-over, but must not keep a moved broker from tiering.
func TestTakeOverWithAHeldFormatVersion(t *testing.T) {
	slow(t)
	store, o := harness.NewStore(t), harness.Options{Args: []string{"--hold-format-version", "20"}}
	b := start(t, store, o)
	b.createTopic()
	b.write(0, perMiB)
	b.awaitRemote(perMiB)
	b.Stop(t)
	o.Data = copyOf(t, b.Data)
	b = start(t, store, o)
	if r := harness.Run(t, nil, "cluster", "take-over", "--yes", "--server", b.URL); r.Code != 0 || !strings.Contains(r.Stdout, "finalize") {
		t.Fatalf("exit code %d: %s%s", r.Code, r.Stdout, r.Stderr)
	}
	b.write(perMiB, 2*perMiB)
	b.awaitRemote(2 * perMiB)
	b.expect(0, 2*perMiB)
}

// One member's copy follows the original members. Copies of all members have nobody to follow.
func TestCopiesOfACluster(t *testing.T) {
	slow(t)
	brokers := startCluster(t, harness.NewStore(t), func(_ int, o *harness.Options) {
		o.Args = append(o.Args, "--peer", peertest.FreeAddress(t))
	})
	brokers[0].awaitSound()
	brokers[0].createTopic()
	brokers[0].write(0, perMiB)
	brokers[0].awaitRemote(perMiB)
	move := func(which ...int) {
		for _, i := range which {
			brokers[i].Stop(t)
		}
		for _, i := range which {
			brokers[i].Data = copyOf(t, brokers[i].Data)
			brokers[i] = connect(t, brokers[i].Restart(t))
		}
		brokers[0].awaitSound()
	}
	awaitCopies := func(want int) {
		harness.Eventually(t, patience, func(context.Context) error {
			all, err := brokers[0].client.Brokers(t.Context())
			if copies := slices.DeleteFunc(all, func(b client.Broker) bool { return b.State == api.BrokerServing && !b.Copied }); err == nil && len(copies) != want {
				err = fmt.Errorf("the copies are %+v, want %d", copies, want)
			}
			return err
		})
	}
	move(2)
	awaitCopies(0)

	move(0, 1, 2)
	brokers[0].write(perMiB, 2*perMiB)
	brokers[0].awaitTierError("runs on a copy")
	awaitCopies(3)
	brokers[1].takeOver()
	awaitCopies(0)
	brokers[0].awaitRemote(2 * perMiB)
	brokers[0].expect(0, 2*perMiB)
}

func TestRestoredCopyNeedsTheOriginalStore(t *testing.T) {
	slow(t)
	store, empty := harness.NewStore(t), harness.NewDirectoryStore(t)
	b := start(t, empty, harness.Options{Data: copyOf(t, stoppedOriginal(t, store), "RESTORED")})
	b.awaitStatus("is not this cluster's tier store")
	b.write(perMiB, 2*perMiB)
	b.awaitTierError("is not this cluster's tier store")
	b.Stop(t)
	if files := must(os.ReadDir(empty.Dir))(t); len(files) > 0 {
		t.Fatalf("the empty mount point has %v", files)
	}
	b = start(t, store, harness.Options{Data: b.Data})
	b.awaitRemote(2 * perMiB)
	b.expect(0, 2*perMiB)
}

func TestAdoptionLetsPurgesReachTheOrigin(t *testing.T) {
	slow(t)
	for _, kind := range []string{"file copy", "backup"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			store := harness.NewStore(t)
			data := stoppedOriginal(t, store)
			restored := copyOf(t, data, "RESTORED")
			original := start(t, store, harness.Options{Data: data})
			inherited := store.Objects()
			if kind == "backup" {
				backup := t.TempDir()
				restored = filepath.Join(t.TempDir(), "data")
				wasmill(t, nil, "backup", "create", backup, "--server", original.URL)
				wasmill(t, store.Env, "restore", backup, "--data", restored, "--tier-store", store.Location)
			}
			original.write(perMiB, 2*perMiB) // the restored cluster does not know these objects
			original.awaitRemote(2 * perMiB)
			original.Stop(t)
			origin, _, _ := strings.Cut(slices.Collect(maps.Keys(inherited))[0], "/")

			b := start(t, store, harness.Options{Data: restored})
			b.expectTakeOverAdvice(kind == "file copy")
			b.takeOver()
			b.expectTakeOverAdvice(false)
			awaitOrigin := func(remains func(name string) bool) {
				harness.Eventually(t, patience, func(context.Context) error {
					for name := range store.Objects() {
						if strings.HasPrefix(name, origin+"/") && !strings.Contains(name, "/topics/") && !remains(name) {
							return fmt.Errorf("the store still has %s", name)
						}
					}
					return nil
				})
			}
			awaitOrigin(func(name string) bool { return kind == "file copy" && inherited[name] > 0 })
			b.expect(0, perMiB)
			must(b.client.DeleteRecords(deadline(t), topic, 0, fmt.Sprint(perMiB-1)))(t)
			awaitOrigin(func(string) bool { return false })
			b.expect(perMiB-1, perMiB)
			b.deleteTopic(store, nil)
			start(t, store, harness.Options{Data: data}).awaitTierError("has taken over")
		})
	}
}

func TestProblemsAreFoundWithoutAReader(t *testing.T) {
	slow(t)
	store := harness.NewDirectoryStore(t)
	store.Break()
	unused := start(t, store, harness.Options{})
	unused.awaitStatus("tier store")
	store.Repair()

	b := start(t, store, harness.Options{Data: stoppedOriginal(t, store)})
	objects := slices.Sorted(maps.Keys(store.Objects()))
	check(t, os.Remove(filepath.Join(store.Dir, objects[0])))
	b.awaitStatus(objects[0] + " in the tier store")
}
