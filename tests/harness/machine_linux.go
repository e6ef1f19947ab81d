package harness

import (
	_ "embed"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Go reads the clock without a system call or the C library, so no process can be given a wrong one from outside. Brokers for a
// Machine are built with an overlay, which adds to time.Now and to each sync of a segment what a shared file says.

//go:embed testdata/machine.go.txt
var machineSource []byte

// MachineBinary builds a broker that obeys a Machine. The first build compiles everything anew, the standard library too.
func MachineBinary(tb testing.TB) (bin string) {
	tb.Helper()
	return buildVariant(tb, "-overlay", "overlay.json", writeOverlay)
}

func writeOverlay(root, dir string) error {
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return err
	}
	clock := filepath.Join(strings.TrimSpace(string(goroot)), "src/time/time.go")
	disk, control := filepath.Join(root, "raftstore/vfs/os_linux.go"), filepath.Join(root, "raftstore/vfs/machine.go")
	files := map[string]string{}
	for _, name := range []string{clock, disk, control} {
		files[name] = filepath.Join(dir, filepath.Base(name))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	const now, sync = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n", "SyncData() error {"
	return errors.Join(err,
		replaceOnce(clock, files[clock], now, "var Skew = new(int64)\n"+now+"sec += *Skew / 1e9\n"),
		replaceOnce(disk, files[disk], sync, sync+" delay();"),
		os.WriteFile(files[control], machineSource, 0o600),
		os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
}

// Machine is the system clock and the disk of brokers that are started from MachineBinary with its Env.
type Machine struct {
	tb   testing.TB
	file *os.File // two int64, in ns: the clock's skew and the delay of a sync
}

// NewMachine returns a machine whose clock is right and whose disk is as fast as it is.
func NewMachine(tb testing.TB) *Machine {
	tb.Helper()
	file, err := os.Create(filepath.Join(tb.TempDir(), "machine"))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = file.Close() })
	m := &Machine{tb, file}
	m.Repair()
	return m
}

// Env is for Options.Env.
func (m *Machine) Env() []string { return []string{"TEST_MACHINE=" + m.file.Name()} }

// SkewClock steps the system clock to the right time plus d. The monotonic clock goes on as before.
func (m *Machine) SkewClock(d time.Duration) { m.set(0, d) }

// DelaySyncs makes each sync of a segment take longer by d.
func (m *Machine) DelaySyncs(d time.Duration) { m.set(8, d) }

// Repair undoes SkewClock and DelaySyncs.
func (m *Machine) Repair() {
	m.SkewClock(0)
	m.DelaySyncs(0)
}

func (m *Machine) set(pos int64, d time.Duration) {
	if _, err := m.file.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(d)), pos); err != nil {
		m.tb.Error(err)
	}
}
