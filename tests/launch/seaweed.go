package launch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// SeaweedVariable names the weed program, which tests/backup/install.sh installs.
	SeaweedVariable = "WASMILL_TEST_SEAWEEDFS"
	// Bucket is the only bucket of a Seaweed.
	Bucket = "backups"

	accessKey, secretKey, region = "test", "not-a-secret", "us-east-1"
)

// S3Env returns the variables with which wasmill uses a Seaweed at an address.
func S3Env(address string) []string {
	return []string{
		"AWS_ENDPOINT_URL_S3=http://" + address, "AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey,
		"AWS_SESSION_TOKEN=", "AWS_REGION=" + region,
	}
}

// Seaweed is a SeaweedFS server on 127.0.0.1. Not safe for concurrent use.
type Seaweed struct {
	Binary     string
	Dir        string // holds its data and its log
	Ports      [8]int // free ports; the first serves S3
	Attributes *syscall.SysProcAttr

	Client *minio.Client // set by Start
	cmd    *exec.Cmd     // nil while it is down
}

// Address is the S3 endpoint, as HOST:PORT.
func (s *Seaweed) Address() string { return fmt.Sprint("127.0.0.1:", s.Ports[0]) }

// Process is the running server, or nil.
func (s *Seaweed) Process() *os.Process {
	if s.cmd == nil {
		return nil
	}
	return s.cmd.Process
}

// Start runs the server on the data in Dir, and waits until it serves or ctx ends. The caller calls Kill, also after
// an error.
func (s *Seaweed) Start(ctx context.Context) (err error) {
	identities := fmt.Sprintf(`{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, accessKey, secretKey)
	if err := os.WriteFile(filepath.Join(s.Dir, "s3.json"), []byte(identities), 0o600); err != nil {
		return err
	}
	s.Client, err = minio.New(s.Address(), &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, ""), Region: region})
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(s.Dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(s.Binary, "server", "-s3", "-dir=.", "-s3.config=s3.json", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-s3.port.iceberg=0", "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock",
		"-master.volumeSizeLimitMB=1024", "-volume.max=16", "-volume.minFreeSpace=100MiB", "-master.electionTimeout=1s")
	for n, service := range []string{"s3", "master", "volume", "filer"} {
		cmd.Args = append(cmd.Args,
			fmt.Sprintf("-%s.port=%d", service, s.Ports[2*n]), fmt.Sprintf("-%s.port.grpc=%d", service, s.Ports[2*n+1]))
	}
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = s.Dir, log, s.Attributes
	// A new server takes 15 seconds to create more than one volume, and writes wait for that.
	cmd.Env = []string{"HOME=" + s.Dir, "TMPDIR=" + s.Dir, "WEED_MASTER_VOLUME_GROWTH_COPY_1=1"}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start SeaweedFS: %w", err)
	}
	s.cmd = cmd
	for err := s.probe(ctx); err != nil; err = s.probe(ctx) {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("SeaweedFS does not serve: %w; its log ends with:\n%s", err, s.Log())
		}
	}
	return nil
}

// probe creates the bucket if necessary, and writes and reads an object that is too large for the metadata store.
func (s *Seaweed) probe(ctx context.Context) error {
	exists, err := s.Client.BucketExists(ctx, Bucket)
	if err == nil && !exists {
		err = s.Client.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{})
	}
	if err == nil {
		err = s.Put(ctx, "probe", strings.Repeat("x", 1<<20))
	}
	if err == nil {
		_, err = s.Download(ctx, "probe", io.Discard)
	}
	return err
}

// Put writes an object.
func (s *Seaweed) Put(ctx context.Context, key, content string) error {
	_, err := s.Client.PutObject(ctx, Bucket, key, strings.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
	return err
}

// Download copies an object with one request.
func (s *Seaweed) Download(ctx context.Context, key string, to io.Writer) (int64, error) {
	body, _, _, err := minio.Core{Client: s.Client}.GetObject(ctx, Bucket, key, minio.GetObjectOptions{})
	if err != nil {
		return 0, err
	}
	defer body.Close()
	return io.CopyBuffer(struct{ io.Writer }{to}, body, make([]byte, 1<<20)) // io.Discard would read 8 KiB at a time
}

// Objects returns the sizes of the objects whose keys have a prefix.
func (s *Seaweed) Objects(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for info := range s.Client.ListObjectsIter(ctx, Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		if info.Err != nil {
			return nil, info.Err
		}
		if !strings.HasSuffix(info.Key, "/") {
			sizes[info.Key] = info.Size
		}
	}
	return sizes, ctx.Err()
}

// Log returns the end of the server's log since its last start.
func (s *Seaweed) Log() string {
	text, _ := os.ReadFile(filepath.Join(s.Dir, "log")) // it may never have started
	return string(text[max(0, len(text)-4000):])
}

// Kill ends the server with SIGKILL, if it runs, and waits for it.
func (s *Seaweed) Kill() error {
	if s.cmd == nil {
		return nil
	}
	err := s.cmd.Process.Kill()
	_ = s.cmd.Wait() // it was killed
	if s.cmd = nil; errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}
