package deploy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/tests/harness"
)

const (
	// imagesVariable is set in the process that runs a test in its own namespaces.
	imagesVariable = "WASMILL_TEST_ISOLATED_IMAGES"
	imageUser      = 65532
)

// containerRuntime runs processes in the files of the image. They share one private network, in which each gets a new
// loopback address in place of 0.0.0.0. Host names resolve through a private /etc/hosts.
type containerRuntime struct {
	t       *testing.T
	images  string // see unpackImages
	config  v1.Config
	binary  string // of the current image
	hosts   *os.File
	names   map[string]string // addresses by host name
	started int
}

// isolate repeats the test as the image's user in private network and mount namespaces, and returns the runtime there.
// In the original process it returns nil when that test has ended. The runtime also has images of the given releases.
func isolate(t *testing.T, earlier ...string) *containerRuntime {
	t.Helper()
	skipIfShort(t)
	if images := os.Getenv(imagesVariable); images != "" {
		return newContainerRuntime(t, images)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=15m", "-test.run=^"+t.Name()+"$")
	cmd.Env = []string{
		imagesVariable + "=" + unpackImages(t, earlier), "TMPDIR=" + t.TempDir(), "GODEBUG=netdns=go",
		"PATH=" + os.Getenv("PATH"), kubernetesVariable + "=" + os.Getenv(kubernetesVariable),
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: imageUser, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: imageUser, HostID: os.Getgid(), Size: 1}},
		AmbientCaps: []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN, unix.CAP_SYS_CHROOT},
		Pdeathsig:   syscall.SIGKILL,
	}
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	err := cmd.Run()
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSPC) {
		t.Skipf("user namespaces are disabled: %v", err)
	}
	check(t, err)
	return nil
}

func newContainerRuntime(t *testing.T, images string) *containerRuntime {
	t.Helper()
	socket := must(unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0))(t)
	defer unix.Close(socket)
	loopback := must(unix.NewIfreq("lo"))(t)
	loopback.SetUint16(unix.IFF_UP)
	check(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback))

	hosts := must(os.Create(filepath.Join(t.TempDir(), "hosts")))(t)
	check(t, unix.Mount(hosts.Name(), "/etc/hosts", "", unix.MS_BIND, ""))
	t.Cleanup(func() { hosts.Close() })
	var image v1.ConfigFile
	check(t, json.Unmarshal(must(os.ReadFile(filepath.Join(images, "config.json")))(t), &image))
	if want := fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()); image.Config.User != want {
		t.Fatalf("the image's user is %s, and the test runs as %s", image.Config.User, want)
	}
	return &containerRuntime{
		t: t, images: images, config: image.Config, binary: filepath.Join(images, currentTag, imageBinary),
		hosts: hosts, names: map[string]string{},
	}
}

// resolve sets the address of a name; "" removes it. Go caches the file for five seconds, much like a DNS response.
func (r *containerRuntime) resolve(name, address string) {
	r.names[name] = address
	var table string
	for name, address := range r.names {
		if address != "" {
			table += address + " " + name + "\n"
		}
	}
	// The padding avoids a truncation, during which no name would resolve.
	must(r.hosts.WriteAt(fmt.Appendf(nil, "%-4096s", table), 0))(r.t)
}

// newVolume returns an empty file system.
func (r *containerRuntime) newVolume() string {
	dir := r.t.TempDir()
	check(r.t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	return dir
}

type containerSpec struct {
	tag         string   // of the image; "" for the current one
	args        []string // follow the image's entry point
	env         map[string]string
	memoryLimit string // in the syntax of --memory-limit
	mounts      []mount
}

type container struct {
	*harness.Broker
	address string
}

// newAddress returns an address that nothing has used.
func (r *containerRuntime) newAddress() string {
	r.started++
	return fmt.Sprintf("127.0.1.%d", r.started)
}

// start does not wait for the process.
func (r *containerRuntime) start(spec containerSpec) container {
	r.t.Helper()
	env := map[string]string{"WASMILL_MEMORY_LIMIT": spec.memoryLimit} // in place of a cgroup
	for _, variable := range r.config.Env {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	maps.Copy(env, spec.env)
	p := process{
		Root: filepath.Join(r.images, cmp.Or(spec.tag, currentTag)), Path: env["PATH"],
		Mounts: append([]mount{{"/proc", "/proc", false}, {"/dev/null", "/dev/null", false}, {r.hosts.Name(), "/etc/hosts", true}}, spec.mounts...),
	}
	address := r.newAddress()
	for name, value := range env {
		p.Env = append(p.Env, name+"="+strings.ReplaceAll(value, "0.0.0.0", address))
	}
	for _, arg := range slices.Concat(r.config.Entrypoint, spec.args) {
		p.Args = append(p.Args, strings.ReplaceAll(arg, "0.0.0.0", address))
	}
	// The process ignores the arguments and the other variables that the harness gives it.
	o := harness.Options{Binary: os.Args[0], Env: []string{processVariable + "=" + string(must(json.Marshal(p))(r.t))}}
	return container{harness.Launch(r.t, o), address}
}

func (c container) hasExited() bool {
	select {
	case <-c.Exited():
		return true
	default:
		return false
	}
}
