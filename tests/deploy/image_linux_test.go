package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/tests/harness"
)

const (
	currentTag  = "current"
	imageBinary = "usr/local/bin/wasmill"
	// processVariable makes the test binary become the process of a container.
	processVariable = "WASMILL_TEST_CONTAINER_PROCESS"
)

// imageArchive builds the image as make dist does, unless WASMILL_TEST_IMAGE names its file.
var imageArchive = sync.OnceValues(func() ([]byte, error) {
	if file := os.Getenv("WASMILL_TEST_IMAGE"); file != "" {
		return os.ReadFile(file)
	}
	dir, err := os.MkdirTemp("", "wasmill-image-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	dist := exec.Command("go", "run", "./cmd/internal/dist", "-version", currentTag, "-o", dir, "linux/"+runtime.GOARCH)
	dist.Dir = "../.."
	if err := failure(dist); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(dir, "wasmill-"+currentTag+"-image.tar"))
})

// unpackImages returns a directory with config.json and a root file system per tag. Earlier releases have no image, so
// each gets the current one with its own binary, under the tag of its commit.
func unpackImages(t *testing.T, earlier []string) string {
	t.Helper()
	dir, archive := t.TempDir(), t.TempDir()
	untar := exec.Command("tar", "-C", archive, "-x")
	untar.Stdin = bytes.NewReader(must(imageArchive())(t))
	check(t, failure(untar))
	top := must(layout.ImageIndexFromPath(archive))(t)
	index := must(top.ImageIndex(must(top.IndexManifest())(t).Manifests[0].Digest))(t)
	var image v1.Image
	for _, d := range must(index.IndexManifest())(t).Manifests {
		if d.Platform.Architecture == runtime.GOARCH {
			image = must(index.Image(d.Digest))(t)
		}
	}
	if image == nil {
		t.Fatalf("the archive has no image for %s", runtime.GOARCH)
	}
	check(t, os.WriteFile(filepath.Join(dir, "config.json"), must(image.RawConfigFile())(t), 0o600))
	unpack := func(tag string) {
		check(t, os.Mkdir(filepath.Join(dir, tag), 0o755))
		files := mutate.Extract(image)
		defer files.Close()
		untar := exec.Command("tar", "-C", filepath.Join(dir, tag), "--no-same-owner", "-x")
		untar.Stdin = files
		check(t, failure(untar))
	}
	unpack(currentTag)
	for _, commit := range earlier {
		unpack(commit)
		check(t, failure(exec.Command("install", harness.Release(t, commit), filepath.Join(dir, commit, imageBinary))))
	}
	return dir
}

// process is what a container runs.
type process struct {
	Root      string
	Path      string // the only directory in PATH
	Mounts    []mount
	Args, Env []string
}

type mount struct {
	Source, Target string
	ReadOnly       bool
}

// Packages are initialized on the main thread, which keeps its new namespace until it executes the program.
func init() {
	if text := os.Getenv(processVariable); text != "" {
		var p process
		err := json.Unmarshal([]byte(text), &p)
		if err == nil {
			err = p.execute()
		}
		fmt.Fprintln(os.Stderr, "start the container:", err)
		os.Exit(128)
	}
}

// execute replaces this process. The program sees only the image, read-only, and its mounts. It has no capabilities.
func (p process) execute() error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	for _, m := range p.Mounts {
		if err := m.createTarget(p.Root); err != nil {
			return err
		}
	}
	for _, m := range append([]mount{{Source: p.Root, Target: "/", ReadOnly: true}}, p.Mounts...) {
		if err := m.bind(p.Root); err != nil {
			return fmt.Errorf("mount %s: %w", m.Target, err)
		}
	}
	if err := errors.Join(
		unix.Chroot(p.Root), unix.Chdir("/"), unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0),
		unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0),
	); err != nil {
		return err
	}
	return unix.Exec(filepath.Join(p.Path, p.Args[0]), p.Args, p.Env)
}

func (m mount) createTarget(root string) error {
	target := filepath.Join(root, m.Target)
	info, err := os.Stat(m.Source)
	if err != nil || info.IsDir() {
		return errors.Join(err, os.MkdirAll(target, 0o755))
	}
	return errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.WriteFile(target, nil, 0o644))
}

func (m mount) bind(root string) error {
	target := filepath.Join(root, m.Target)
	if err := unix.Mount(m.Source, target, "", unix.MS_BIND|unix.MS_REC, ""); err != nil || !m.ReadOnly {
		return err
	}
	return unix.MountSetattr(unix.AT_FDCWD, target, 0, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
}
