package backup

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

const (
	exitFailure, exitUsage = 1, 2
	exitMissing, exitBusy  = 3, 5
)

// seaweed is a SeaweedFS and the variables of the commands that use it.
type seaweed struct {
	*launch.Seaweed
	env []string
}

func s3Env(t *testing.T, address string) []string {
	return append(launch.S3Env(address), "HOME="+t.TempDir())
}

func startSeaweed(t *testing.T) *seaweed {
	t.Helper()
	s := harness.StartSeaweed(t)
	if s == nil {
		t.Skip("needs SeaweedFS; make s3-test runs it")
	}
	if err := s.Put(t.Context(), "other/file", "x"); err != nil {
		t.Fatal(err)
	}
	return &seaweed{s, s3Env(t, s.Address())}
}

func (s *seaweed) chunks(t *testing.T) (all []minio.ObjectInfo) {
	t.Helper()
	o := minio.ListObjectsOptions{Prefix: "wasmill/chunks/", Recursive: true}
	for info := range s.Client.ListObjectsIter(t.Context(), launch.Bucket, o) {
		all = append(all, must(info, info.Err)(t))
	}
	return all
}

// checkConformance runs the conformance test of core/storage/objectstore, which this package cannot import.
func (s *seaweed) checkConformance(t *testing.T) {
	const test = "TestConformanceOfRealStore"
	binary := filepath.Join(t.TempDir(), "objectstore.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-o", binary, "../../core/storage/objectstore")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run := exec.CommandContext(t.Context(), binary, "-test.v", "-test.run", test)
	run.Env = append(slices.Clip(s.env), "WASMILL_TEST_S3_LOCATION=s3://"+launch.Bucket+"/conformance")
	if out, err := run.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+test+" ") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestS3(t *testing.T) {
	const location = "s3://backups/wasmill"
	s, b := startSeaweed(t), harness.Start(t, harness.Options{})
	t.Run("conformance", s.checkConformance)
	c, env := b.Client(t), append(s.env, "WASMILL_SERVER="+b.URL)
	fill(t, c, "orders", 20)
	fill(t, c, "gone", 2)
	shell(t, runbook(t, "s3"), env...)

	fill(t, c, "orders", 2)
	if err := c.DeleteTopic(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	if second := wasmill(t, env, "backup", "create", location+"/"); second.WrittenBytes > 3<<20 {
		t.Errorf("the second backup wrote %d bytes for 2 MiB of new records", second.WrittenBytes)
	}
	before := len(s.chunks(t))
	if pruned := wasmill(t, env, "backup", "prune", location, "--keep", "1"); len(pruned.Deleted) != 1 ||
		len(s.chunks(t)) >= before {
		t.Errorf("pruning deleted %v, and left %d of %d chunks", pruned.Deleted, len(s.chunks(t)), before)
	}

	refused(t, env, exitFailure, "bucket does not exist", "backup", "create", "s3://missing/wasmill")
	refused(t, env, exitFailure, "is not a backup location", "backup", "create", "s3://backups/other")
	refused(t, env, exitMissing, "is not a backup location", "backup", "list", "s3://backups/wasm")
	refused(t, append(slices.Clip(env), "AWS_SECRET_ACCESS_KEY=wrong"), exitFailure, "check the S3 credentials",
		"backup", "create", location)

	harness.Freeze(t, s.Process())
	refused(t, env, exitBusy, "did not respond in time", "backup", "create", location, "--store-timeout", "500ms")
	_ = s.Process().Signal(syscall.SIGCONT)

	largest := slices.MaxFunc(s.chunks(t), func(a, b minio.ObjectInfo) int { return int(a.Size - b.Size) })
	if err := s.Put(t.Context(), largest.Key, strings.Repeat("x", int(largest.Size))); err != nil {
		t.Fatal(err)
	}
	refused(t, env, exitFailure, "fails its checksum", "backup", "verify", location)
	wasmill(t, env, "backup", "create", location, "--full")
	expectSame(t, c, restoreOne(t, env, harness.Options{}, location).Client(t), "orders")
}

// A store that accepts connections and never responds.
func TestSilentS3(t *testing.T) {
	slow(t)
	ln := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer ln.Close()
	data := filepath.Join(t.TempDir(), "data")
	refused(t, s3Env(t, ln.Addr().String()), exitBusy, "--store-timeout",
		"restore", "s3://backups/wasmill", "--data", data, "--store-timeout", "200ms")
	if _, err := os.Stat(data); err == nil {
		t.Error("the data directory was created")
	}
}
