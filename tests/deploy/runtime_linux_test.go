package deploy

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/tests/harness"
)

// isolatedBinary is set in the process that runs a test in its own namespaces.
const isolatedBinary = "WASMILL_TEST_ISOLATED_BINARY"

// containerRuntime runs the Dockerfile's image as plain processes. Each gets a new loopback address in place of
// 0.0.0.0, and a directory in place of its volume. Host names resolve through a private /etc/hosts.
type containerRuntime struct {
	t       *testing.T
	binary  string
	hosts   *os.File
	names   map[string]string // addresses by host name
	started int
}

// isolate repeats the test in private network and mount namespaces, and returns the runtime there. In the original
// process it returns nil when that test has ended.
func isolate(t *testing.T) *containerRuntime {
	t.Helper()
	skipIfShort(t)
	if binary := os.Getenv(isolatedBinary); binary != "" {
		return newContainerRuntime(t, binary)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=10m", "-test.run=^"+t.Name()+"$")
	cmd.Env = []string{isolatedBinary + "=" + must(harness.Binary())(t), "TMPDIR=" + t.TempDir(), "GODEBUG=netdns=go"}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	out, err := cmd.CombinedOutput()
	t.Logf("\n%s", out)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSPC) {
		t.Skipf("user namespaces are disabled: %v", err)
	}
	check(t, err)
	return nil
}

func newContainerRuntime(t *testing.T, binary string) *containerRuntime {
	t.Helper()
	socket := must(unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0))(t)
	defer unix.Close(socket)
	loopback := must(unix.NewIfreq("lo"))(t)
	loopback.SetUint16(unix.IFF_UP)
	check(t, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback))

	hosts := must(os.Create(filepath.Join(t.TempDir(), "hosts")))(t)
	check(t, unix.Mount(hosts.Name(), "/etc/hosts", "", unix.MS_BIND, ""))
	t.Cleanup(func() { hosts.Close() })
	return &containerRuntime{t: t, binary: binary, hosts: hosts, names: map[string]string{}}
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
	must(r.hosts.WriteAt(fmt.Appendf(nil, "%-1024s", table), 0))(r.t)
}

// newVolume returns an empty file system.
func (r *containerRuntime) newVolume() string {
	dir := r.t.TempDir()
	check(r.t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	return dir
}

type containerSpec struct {
	args        []string // follow the image's entry point
	env         map[string]string
	memoryLimit string            // in the syntax of --memory-limit
	volumes     map[string]string // directories by mount path
}

type container struct {
	*harness.Broker
	address string
}

// start does not wait for the broker.
func (r *containerRuntime) start(spec containerSpec) container {
	t := r.t
	t.Helper()
	r.started++
	address := fmt.Sprintf("127.0.1.%d", r.started)
	env := imageEnv(t)
	maps.Copy(env, spec.env)
	env["WASMILL_MEMORY_LIMIT"], env["TMPDIR"] = spec.memoryLimit, "/nonexistent" // the image has no /tmp
	o := harness.Options{Binary: r.binary, Data: spec.volumes[env["WASMILL_DATA"]], Args: spec.args[1:]}
	if spec.args[0] != "serve" || o.Data == "" {
		t.Fatalf("the container must run serve and have a volume at %s: %+v", env["WASMILL_DATA"], spec)
	}
	o.HTTP = strings.Replace(env["WASMILL_HTTP"], "0.0.0.0", address, 1)
	for name, value := range env {
		o.Env = append(o.Env, name+"="+strings.Replace(value, "0.0.0.0", address, 1))
	}
	return container{harness.Launch(t, o), address}
}

func imageEnv(t *testing.T) map[string]string {
	t.Helper()
	env := map[string]string{}
	line := regexp.MustCompile(`(?m)^ENV .*`).Find(must(os.ReadFile("../../Dockerfile"))(t))
	for _, variable := range strings.Fields(string(line))[1:] {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	return env
}
